// Runs the jobs of ../job_driver.py with kafkajs.
"use strict";

const fs = require("node:fs");
const readline = require("node:readline");
const { Kafka, Partitioners, logLevel } = require("kafkajs");

function client(job) {
  const key = job.key ? fs.readFileSync(job.key) : undefined;
  const sasl = {
    mechanism: job.mechanism.toLowerCase(),
    username: job.user,
    password: job.password,
    oauthBearerProvider: async () => ({ value: job.jwt }),
  };
  return new Kafka({
    brokers: [job.address],
    clientId: job.client_id,
    ssl: job.protocol.endsWith("SSL") && { ca: fs.readFileSync(job.ca), key, cert: key },
    sasl: job.mechanism ? sasl : undefined,
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30000,
    retry: { initialRetryTime: 20, maxRetryTime: 500, retries: 100 },
  });
}

// Connects a producer or consumer for the duration of `use`.
async function connected(connection, use) {
  try {
    await connection.connect();
    await use(connection);
  } finally {
    await connection.disconnect();
  }
}

function withProducer(job, use) {
  const options = { idempotent: true, maxInFlightRequests: 1, createPartitioner: Partitioners.DefaultPartitioner };
  return connected(client(job).producer({ ...options, transactionalId: job.transactional_id || undefined }), use);
}

// Calls use(consumer, values, offset), where `offset` follows the last value.
function withValues(job, use) {
  return connected(client(job).consumer({ groupId: job.group, maxWaitTimeInMs: 20 }), async (consumer) => {
    await consumer.subscribe({ topics: [job.topic], fromBeginning: true });
    const values = [];
    const last = await new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
      const eachMessage = async ({ message }) => values.push(message.value) === job.count && resolve(message);
      consumer.run({ autoCommit: false, eachMessage }).catch(reject);
    });
    await use(consumer, values, String(Number(last.offset) + 1));
  });
}

async function send(producer, topic, values) {
  for (const value of values) await producer.send({ topic, messages: [{ value }] });
}

const actions = {
  produce: (job) =>
    withProducer(job, (producer) => send(producer, job.topic, fs.readFileSync(job.file, "utf8").trim().split("\n"))),
  consume: (job) =>
    withValues(job, async (consumer, values, offset) => {
      fs.writeFileSync(job.file, values.join("\n") + "\n");
      await consumer.commitOffsets([{ topic: job.topic, partition: 0, offset }]);
    }),
  copy: (job) =>
    withProducer(job, async (producer) => {
      const transaction = await producer.transaction();
      await withValues(job, async (_consumer, values, offset) => {
        await send(transaction, job.target, values);
        const topics = [{ topic: job.topic, partitions: [{ partition: 0, offset }] }];
        await transaction.sendOffsets({ consumerGroupId: job.group, topics });
        await transaction.commit();
      });
    }),
};

const lines = readline.createInterface({ input: process.stdin });
lines.on("close", () => process.exit(0));
lines.on("line", async (line) => {
  const job = JSON.parse(line);
  const describe = (error) => `${error.name} ${error.type ?? ""} ${error.message}`;
  const error = await actions[job.action](job).then(() => "", describe);
  console.log(JSON.stringify({ id: job.id, error }));
});
