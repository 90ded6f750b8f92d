// Runs the commands of ../client_driver.py with kafkajs: node kafkajs_driver.js ADDRESS
"use strict";

const readline = require("node:readline");
const { Kafka, Partitioners, logLevel } = require("kafkajs");

const kafka = new Kafka({
  brokers: [process.argv[2]],
  logLevel: logLevel.NOTHING,
  connectionTimeout: 30000,
  retry: { initialRetryTime: 20, maxRetryTime: 500, retries: 100 },
});
const producers = new Map();
const transactions = new Map();

// Joins the group and resolves to the consumer and its messages of partition 0, once isComplete(messages) holds.
async function consume(groupId, topic, isComplete) {
  const consumer = kafka.consumer({ groupId, readUncommitted: false, maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  const messages = [];
  await new Promise((resolve, reject) => {
    const eachMessage = async ({ partition, message }) => {
      if (partition === 0 && !isComplete(messages)) messages.push(message);
      if (isComplete(messages)) resolve();
    };
    consumer.run({ autoCommit: false, eachMessage }).catch(reject);
  });
  return { consumer, messages };
}

const commands = {
  async init(name, transactionalId) {
    const createPartitioner = Partitioners.DefaultPartitioner;
    const producer = kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1, createPartitioner });
    producers.set(name, producer);
    await producer.connect();
  },
  async begin(name) {
    transactions.set(name, await producers.get(name).transaction());
  },
  async send(name, topic, partition, value) {
    await transactions.get(name).send({ topic, messages: [{ partition: Number(partition), value }] });
  },
  async commit(name) {
    await transactions.get(name).commit();
  },
  async abort(name) {
    await transactions.get(name).abort();
  },
  async read(topic, last) {
    // kafkajs cannot consume without a group.
    const { consumer, messages } = await consume(`read-${topic}`, topic, (m) => String(m.at(-1)?.value) === last);
    await consumer.disconnect();
    return messages.map((message) => String(message.value));
  },
  async copy(group, _protocol, source, target, count, outcome) {
    await commands.init(group, group);
    await commands.begin(group);
    const { consumer, messages } = await consume(group, source, (m) => m.length === Number(count));
    for (const message of messages) await commands.send(group, target, 0, message.value);
    const partitions = [{ partition: 0, offset: String(Number(messages.at(-1).offset) + 1) }];
    await transactions.get(group).sendOffsets({ consumerGroupId: group, topics: [{ topic: source, partitions }] });
    await commands[outcome](group);
    await consumer.disconnect();
  },
};

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [name, ...args] = line.split(" ");
    try {
      console.log("ok", ...((await commands[name](...args)) ?? []));
    } catch (error) {
      console.error(error);
      console.log("error", error.type ?? error.name, error.message.replaceAll("\n", " "));
    }
  }
  process.exit(0);
}

main();
