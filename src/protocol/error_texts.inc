// What Java's client makes of an error code: CORDWOOD_ERROR_TEXT(NAME, exception class, text). Included by error_text.cc and client/failure.cc.
// Seen on Kafka 4.4.0: the commands print both, so they are part of what a script may read.
CORDWOOD_ERROR_TEXT(UNKNOWN_SERVER_ERROR, "UnknownServerException",
                    "The server experienced an unexpected error when processing the request.")
CORDWOOD_ERROR_TEXT(OFFSET_OUT_OF_RANGE, "OffsetOutOfRangeException",
                    "The requested offset is not within the range of offsets maintained by the server.")
CORDWOOD_ERROR_TEXT(CORRUPT_MESSAGE, "CorruptRecordException",
                    "This message has failed its CRC checksum, exceeds the valid size, has a null key for a compacted topic, or is "
                    "otherwise corrupt.")
CORDWOOD_ERROR_TEXT(UNKNOWN_TOPIC_OR_PARTITION, "UnknownTopicOrPartitionException",
                    "This server does not host this topic-partition.")
CORDWOOD_ERROR_TEXT(INVALID_FETCH_SIZE, "InvalidFetchSizeException", "The requested fetch size is invalid.")
CORDWOOD_ERROR_TEXT(LEADER_NOT_AVAILABLE, "LeaderNotAvailableException",
                    "There is no leader for this topic-partition as we are in the middle of a leadership election.")
CORDWOOD_ERROR_TEXT(NOT_LEADER_OR_FOLLOWER, "NotLeaderOrFollowerException",
                    "For requests intended only for the leader, this error indicates that the broker is not the current leader. For "
                    "requests intended for any replica, this error indicates that the broker is not a replica of the topic "
                    "partition.")
CORDWOOD_ERROR_TEXT(REQUEST_TIMED_OUT, "TimeoutException", "The request timed out.")
CORDWOOD_ERROR_TEXT(BROKER_NOT_AVAILABLE, "BrokerNotAvailableException", "The broker is not available.")
CORDWOOD_ERROR_TEXT(REPLICA_NOT_AVAILABLE, "ReplicaNotAvailableException",
                    "The replica is not available for the requested topic-partition. Produce/Fetch requests and other requests "
                    "intended only for the leader or follower return NOT_LEADER_OR_FOLLOWER if the broker is not a replica of the "
                    "topic-partition.")
CORDWOOD_ERROR_TEXT(MESSAGE_TOO_LARGE, "RecordTooLargeException",
                    "The request included a message larger than the max message size the server will accept.")
CORDWOOD_ERROR_TEXT(STALE_CONTROLLER_EPOCH, "ControllerMovedException", "The controller moved to another broker.")
CORDWOOD_ERROR_TEXT(OFFSET_METADATA_TOO_LARGE, "OffsetMetadataTooLarge",
                    "The metadata field of the offset request was too large.")
CORDWOOD_ERROR_TEXT(NETWORK_EXCEPTION, "NetworkException", "The server disconnected before a response was received.")
CORDWOOD_ERROR_TEXT(COORDINATOR_LOAD_IN_PROGRESS, "CoordinatorLoadInProgressException",
                    "The coordinator is loading and hence can't process requests.")
CORDWOOD_ERROR_TEXT(COORDINATOR_NOT_AVAILABLE, "CoordinatorNotAvailableException", "The coordinator is not available.")
CORDWOOD_ERROR_TEXT(NOT_COORDINATOR, "NotCoordinatorException", "This is not the correct coordinator.")
CORDWOOD_ERROR_TEXT(INVALID_TOPIC_EXCEPTION, "InvalidTopicException",
                    "The request attempted to perform an operation on an invalid topic.")
CORDWOOD_ERROR_TEXT(RECORD_LIST_TOO_LARGE, "RecordBatchTooLargeException",
                    "The request included message batch larger than the configured segment size on the server.")
CORDWOOD_ERROR_TEXT(NOT_ENOUGH_REPLICAS, "NotEnoughReplicasException",
                    "Messages are rejected since there are fewer in-sync replicas than required.")
CORDWOOD_ERROR_TEXT(NOT_ENOUGH_REPLICAS_AFTER_APPEND, "NotEnoughReplicasAfterAppendException",
                    "Messages are written to the log, but to fewer in-sync replicas than required.")
CORDWOOD_ERROR_TEXT(INVALID_REQUIRED_ACKS, "InvalidRequiredAcksException",
                    "Produce request specified an invalid value for required acks.")
CORDWOOD_ERROR_TEXT(ILLEGAL_GENERATION, "IllegalGenerationException", "Specified group generation id is not valid.")
CORDWOOD_ERROR_TEXT(INCONSISTENT_GROUP_PROTOCOL, "InconsistentGroupProtocolException",
                    "The group member's supported protocols are incompatible with those of existing members or first group member "
                    "tried to join with empty protocol type or empty protocol list.")
CORDWOOD_ERROR_TEXT(INVALID_GROUP_ID, "InvalidGroupIdException", "The group id is invalid.")
CORDWOOD_ERROR_TEXT(UNKNOWN_MEMBER_ID, "UnknownMemberIdException", "The coordinator is not aware of this member.")
CORDWOOD_ERROR_TEXT(INVALID_SESSION_TIMEOUT, "InvalidSessionTimeoutException",
                    "The session timeout is not within the range allowed by the broker (as configured by "
                    "group.min.session.timeout.ms and group.max.session.timeout.ms).")
CORDWOOD_ERROR_TEXT(REBALANCE_IN_PROGRESS, "RebalanceInProgressException", "The group is rebalancing, so a rejoin is needed.")
CORDWOOD_ERROR_TEXT(INVALID_COMMIT_OFFSET_SIZE, "InvalidCommitOffsetSizeException",
                    "The committing offset data size is not valid.")
CORDWOOD_ERROR_TEXT(TOPIC_AUTHORIZATION_FAILED, "TopicAuthorizationException", "Topic authorization failed.")
CORDWOOD_ERROR_TEXT(GROUP_AUTHORIZATION_FAILED, "GroupAuthorizationException", "Group authorization failed.")
CORDWOOD_ERROR_TEXT(CLUSTER_AUTHORIZATION_FAILED, "ClusterAuthorizationException", "Cluster authorization failed.")
CORDWOOD_ERROR_TEXT(INVALID_TIMESTAMP, "InvalidTimestampException", "The timestamp of the message is out of acceptable range.")
CORDWOOD_ERROR_TEXT(UNSUPPORTED_SASL_MECHANISM, "UnsupportedSaslMechanismException",
                    "The broker does not support the requested SASL mechanism.")
CORDWOOD_ERROR_TEXT(ILLEGAL_SASL_STATE, "IllegalSaslStateException", "Request is not valid given the current SASL state.")
CORDWOOD_ERROR_TEXT(UNSUPPORTED_VERSION, "UnsupportedVersionException", "The version of API is not supported.")
CORDWOOD_ERROR_TEXT(TOPIC_ALREADY_EXISTS, "TopicExistsException", "Topic with this name already exists.")
CORDWOOD_ERROR_TEXT(INVALID_PARTITIONS, "InvalidPartitionsException", "Number of partitions is below 1.")
CORDWOOD_ERROR_TEXT(INVALID_REPLICATION_FACTOR, "InvalidReplicationFactorException",
                    "Replication factor is below 1 or larger than the number of available brokers.")
CORDWOOD_ERROR_TEXT(INVALID_REPLICA_ASSIGNMENT, "InvalidReplicaAssignmentException", "Replica assignment is invalid.")
CORDWOOD_ERROR_TEXT(INVALID_CONFIG, "InvalidConfigurationException", "Configuration is invalid.")
CORDWOOD_ERROR_TEXT(NOT_CONTROLLER, "NotControllerException", "This is not the correct controller for this cluster.")
CORDWOOD_ERROR_TEXT(INVALID_REQUEST, "InvalidRequestException",
                    "This most likely occurs because of a request being malformed by the client library or the message was sent to "
                    "an incompatible broker. See the broker logs for more details.")
CORDWOOD_ERROR_TEXT(UNSUPPORTED_FOR_MESSAGE_FORMAT, "UnsupportedForMessageFormatException",
                    "The message format version on the broker does not support the request.")
CORDWOOD_ERROR_TEXT(POLICY_VIOLATION, "PolicyViolationException", "Request parameters do not satisfy the configured policy.")
CORDWOOD_ERROR_TEXT(OUT_OF_ORDER_SEQUENCE_NUMBER, "OutOfOrderSequenceException",
                    "The broker received an out of order sequence number.")
CORDWOOD_ERROR_TEXT(DUPLICATE_SEQUENCE_NUMBER, "DuplicateSequenceException", "The broker received a duplicate sequence number.")
CORDWOOD_ERROR_TEXT(INVALID_PRODUCER_EPOCH, "InvalidProducerEpochException", "Producer attempted to produce with an old epoch.")
CORDWOOD_ERROR_TEXT(INVALID_TXN_STATE, "InvalidTxnStateException",
                    "The producer attempted a transactional operation in an invalid state.")
CORDWOOD_ERROR_TEXT(INVALID_PRODUCER_ID_MAPPING, "InvalidPidMappingException",
                    "The producer attempted to use a producer id which is not currently assigned to its transactional id.")
CORDWOOD_ERROR_TEXT(INVALID_TRANSACTION_TIMEOUT, "InvalidTxnTimeoutException",
                    "The transaction timeout is larger than the maximum value allowed by the broker (as configured by "
                    "transaction.max.timeout.ms).")
CORDWOOD_ERROR_TEXT(CONCURRENT_TRANSACTIONS, "ConcurrentTransactionsException",
                    "The producer attempted to update a transaction while another concurrent operation on the same transaction was "
                    "ongoing.")
CORDWOOD_ERROR_TEXT(TRANSACTION_COORDINATOR_FENCED, "TransactionCoordinatorFencedException",
                    "Indicates that the transaction coordinator sending a WriteTxnMarker is no longer the current coordinator for a "
                    "given producer.")
CORDWOOD_ERROR_TEXT(TRANSACTIONAL_ID_AUTHORIZATION_FAILED, "TransactionalIdAuthorizationException",
                    "Transactional Id authorization failed.")
CORDWOOD_ERROR_TEXT(SECURITY_DISABLED, "SecurityDisabledException", "Security features are disabled.")
CORDWOOD_ERROR_TEXT(OPERATION_NOT_ATTEMPTED, "OperationNotAttemptedException",
                    "The broker did not attempt to execute this operation. This may happen for batched RPCs where some operations "
                    "in the batch failed, causing the broker to respond without trying the rest.")
CORDWOOD_ERROR_TEXT(KAFKA_STORAGE_ERROR, "KafkaStorageException", "Disk error when trying to access log file on the disk.")
CORDWOOD_ERROR_TEXT(LOG_DIR_NOT_FOUND, "LogDirNotFoundException",
                    "The user-specified log directory is not found in the broker config.")
CORDWOOD_ERROR_TEXT(SASL_AUTHENTICATION_FAILED, "SaslAuthenticationException", "SASL Authentication failed.")
CORDWOOD_ERROR_TEXT(UNKNOWN_PRODUCER_ID, "UnknownProducerIdException",
                    "This exception is raised by the broker if it could not locate the producer metadata associated with the "
                    "producerId in question. This could happen if, for instance, the producer's records were deleted because their "
                    "retention time had elapsed. Once the last records of the producerId are removed, the producer's metadata is "
                    "removed from the broker, and future appends by the producer will return this exception.")
CORDWOOD_ERROR_TEXT(REASSIGNMENT_IN_PROGRESS, "ReassignmentInProgressException", "A partition reassignment is in progress.")
CORDWOOD_ERROR_TEXT(DELEGATION_TOKEN_AUTH_DISABLED, "DelegationTokenDisabledException",
                    "Delegation Token feature is not enabled.")
CORDWOOD_ERROR_TEXT(DELEGATION_TOKEN_NOT_FOUND, "DelegationTokenNotFoundException", "Delegation Token is not found on server.")
CORDWOOD_ERROR_TEXT(DELEGATION_TOKEN_OWNER_MISMATCH, "DelegationTokenOwnerMismatchException",
                    "Specified Principal is not valid Owner/Renewer.")
CORDWOOD_ERROR_TEXT(DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, "UnsupportedByAuthenticationException",
                    "Delegation Token requests are not allowed on PLAINTEXT/1-way SSL channels and on delegation token "
                    "authenticated channels.")
CORDWOOD_ERROR_TEXT(DELEGATION_TOKEN_AUTHORIZATION_FAILED, "DelegationTokenAuthorizationException",
                    "Delegation Token authorization failed.")
CORDWOOD_ERROR_TEXT(DELEGATION_TOKEN_EXPIRED, "DelegationTokenExpiredException", "Delegation Token is expired.")
CORDWOOD_ERROR_TEXT(INVALID_PRINCIPAL_TYPE, "InvalidPrincipalTypeException", "Supplied principalType is not supported.")
CORDWOOD_ERROR_TEXT(NON_EMPTY_GROUP, "GroupNotEmptyException", "The group is not empty.")
CORDWOOD_ERROR_TEXT(GROUP_ID_NOT_FOUND, "GroupIdNotFoundException", "The group id does not exist.")
CORDWOOD_ERROR_TEXT(FETCH_SESSION_ID_NOT_FOUND, "FetchSessionIdNotFoundException", "The fetch session ID was not found.")
CORDWOOD_ERROR_TEXT(INVALID_FETCH_SESSION_EPOCH, "InvalidFetchSessionEpochException", "The fetch session epoch is invalid.")
CORDWOOD_ERROR_TEXT(LISTENER_NOT_FOUND, "ListenerNotFoundException",
                    "There is no listener on the leader broker that matches the listener on which metadata request was processed.")
CORDWOOD_ERROR_TEXT(TOPIC_DELETION_DISABLED, "TopicDeletionDisabledException", "Topic deletion is disabled.")
CORDWOOD_ERROR_TEXT(FENCED_LEADER_EPOCH, "FencedLeaderEpochException",
                    "The leader epoch in the request is older than the epoch on the broker.")
CORDWOOD_ERROR_TEXT(UNKNOWN_LEADER_EPOCH, "UnknownLeaderEpochException",
                    "The leader epoch in the request is newer than the epoch on the broker.")
CORDWOOD_ERROR_TEXT(UNSUPPORTED_COMPRESSION_TYPE, "UnsupportedCompressionTypeException",
                    "The requesting client does not support the compression type of given partition.")
CORDWOOD_ERROR_TEXT(STALE_BROKER_EPOCH, "StaleBrokerEpochException", "Broker epoch has changed.")
CORDWOOD_ERROR_TEXT(OFFSET_NOT_AVAILABLE, "OffsetNotAvailableException",
                    "The leader high watermark has not caught up from a recent leader election so the offsets cannot be guaranteed "
                    "to be monotonically increasing.")
CORDWOOD_ERROR_TEXT(MEMBER_ID_REQUIRED, "MemberIdRequiredException",
                    "The group member needs to have a valid member id before actually entering a consumer group.")
CORDWOOD_ERROR_TEXT(PREFERRED_LEADER_NOT_AVAILABLE, "PreferredLeaderNotAvailableException",
                    "The preferred leader was not available.")
CORDWOOD_ERROR_TEXT(GROUP_MAX_SIZE_REACHED, "GroupMaxSizeReachedException", "The group has reached its maximum size.")
CORDWOOD_ERROR_TEXT(FENCED_INSTANCE_ID, "FencedInstanceIdException",
                    "The broker rejected this static consumer since another consumer with the same group.instance.id has registered "
                    "with a different member.id.")
CORDWOOD_ERROR_TEXT(ELIGIBLE_LEADERS_NOT_AVAILABLE, "EligibleLeadersNotAvailableException",
                    "Eligible topic partition leaders are not available.")
CORDWOOD_ERROR_TEXT(ELECTION_NOT_NEEDED, "ElectionNotNeededException", "Leader election not needed for topic partition.")
CORDWOOD_ERROR_TEXT(NO_REASSIGNMENT_IN_PROGRESS, "NoReassignmentInProgressException",
                    "No partition reassignment is in progress.")
CORDWOOD_ERROR_TEXT(GROUP_SUBSCRIBED_TO_TOPIC, "GroupSubscribedToTopicException",
                    "Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it.")
CORDWOOD_ERROR_TEXT(INVALID_RECORD, "~org.apache.kafka.common.InvalidRecordException",
                    "This record has failed the validation on broker and hence will be rejected.")
CORDWOOD_ERROR_TEXT(UNSTABLE_OFFSET_COMMIT, "UnstableOffsetCommitException",
                    "There are unstable offsets that need to be cleared.")
CORDWOOD_ERROR_TEXT(THROTTLING_QUOTA_EXCEEDED, "ThrottlingQuotaExceededException", "The throttling quota has been exceeded.")
CORDWOOD_ERROR_TEXT(PRODUCER_FENCED, "ProducerFencedException",
                    "There is a newer producer with the same transactionalId which fences the current one.")
CORDWOOD_ERROR_TEXT(RESOURCE_NOT_FOUND, "ResourceNotFoundException",
                    "A request illegally referred to a resource that does not exist.")
CORDWOOD_ERROR_TEXT(DUPLICATE_RESOURCE, "DuplicateResourceException",
                    "A request illegally referred to the same resource twice.")
CORDWOOD_ERROR_TEXT(UNACCEPTABLE_CREDENTIAL, "UnacceptableCredentialException",
                    "Requested credential would not meet criteria for acceptability.")
CORDWOOD_ERROR_TEXT(INCONSISTENT_VOTER_SET, "InconsistentVoterSetException",
                    "Indicates that the either the sender or recipient of a voter-only request is not one of the expected voters.")
CORDWOOD_ERROR_TEXT(INVALID_UPDATE_VERSION, "InvalidUpdateVersionException", "The given update version was invalid.")
CORDWOOD_ERROR_TEXT(FEATURE_UPDATE_FAILED, "FeatureUpdateFailedException",
                    "Unable to update finalized features due to an unexpected server error.")
CORDWOOD_ERROR_TEXT(PRINCIPAL_DESERIALIZATION_FAILURE, "PrincipalDeserializationException",
                    "Request principal deserialization failed during forwarding. This indicates an internal error on the broker "
                    "cluster security setup.")
CORDWOOD_ERROR_TEXT(SNAPSHOT_NOT_FOUND, "SnapshotNotFoundException", "Requested snapshot was not found.")
CORDWOOD_ERROR_TEXT(POSITION_OUT_OF_RANGE, "PositionOutOfRangeException",
                    "Requested position is not greater than or equal to zero, and less than the size of the snapshot.")
CORDWOOD_ERROR_TEXT(UNKNOWN_TOPIC_ID, "UnknownTopicIdException", "This server does not host this topic ID.")
CORDWOOD_ERROR_TEXT(DUPLICATE_BROKER_REGISTRATION, "DuplicateBrokerRegistrationException", "This broker ID is already in use.")
CORDWOOD_ERROR_TEXT(BROKER_ID_NOT_REGISTERED, "BrokerIdNotRegisteredException", "The given broker ID was not registered.")
CORDWOOD_ERROR_TEXT(INCONSISTENT_TOPIC_ID, "InconsistentTopicIdException",
                    "The log's topic ID did not match the topic ID in the request.")
CORDWOOD_ERROR_TEXT(INCONSISTENT_CLUSTER_ID, "InconsistentClusterIdException",
                    "The clusterId in the request does not match that found on the server.")
CORDWOOD_ERROR_TEXT(TRANSACTIONAL_ID_NOT_FOUND, "TransactionalIdNotFoundException", "The transactionalId could not be found.")
CORDWOOD_ERROR_TEXT(FETCH_SESSION_TOPIC_ID_ERROR, "FetchSessionTopicIdException",
                    "The fetch session encountered inconsistent topic ID usage.")
CORDWOOD_ERROR_TEXT(INELIGIBLE_REPLICA, "IneligibleReplicaException", "The new ISR contains at least one ineligible replica.")
CORDWOOD_ERROR_TEXT(NEW_LEADER_ELECTED, "NewLeaderElectedException",
                    "The AlterPartition request successfully updated the partition state but the leader has changed.")
CORDWOOD_ERROR_TEXT(OFFSET_MOVED_TO_TIERED_STORAGE, "OffsetMovedToTieredStorageException",
                    "The requested offset is moved to tiered storage.")
CORDWOOD_ERROR_TEXT(FENCED_MEMBER_EPOCH, "FencedMemberEpochException",
                    "The member epoch is fenced by the group coordinator. The member must abandon all its partitions and rejoin.")
CORDWOOD_ERROR_TEXT(UNRELEASED_INSTANCE_ID, "UnreleasedInstanceIdException",
                    "The instance ID is still used by another member in the consumer group. That member must leave first.")
CORDWOOD_ERROR_TEXT(UNSUPPORTED_ASSIGNOR, "UnsupportedAssignorException",
                    "The assignor or its version range is not supported by the consumer group.")
CORDWOOD_ERROR_TEXT(STALE_MEMBER_EPOCH, "StaleMemberEpochException",
                    "The member epoch is stale. The member must retry after receiving its updated member epoch via the "
                    "ConsumerGroupHeartbeat API.")
CORDWOOD_ERROR_TEXT(MISMATCHED_ENDPOINT_TYPE, "MismatchedEndpointTypeException",
                    "The request was sent to an endpoint of the wrong type.")
CORDWOOD_ERROR_TEXT(UNSUPPORTED_ENDPOINT_TYPE, "UnsupportedEndpointTypeException", "This endpoint type is not supported yet.")
CORDWOOD_ERROR_TEXT(UNKNOWN_CONTROLLER_ID, "UnknownControllerIdException", "This controller ID is not known.")
CORDWOOD_ERROR_TEXT(UNKNOWN_SUBSCRIPTION_ID, "UnknownSubscriptionIdException",
                    "Client sent a push telemetry request with an invalid or outdated subscription ID.")
CORDWOOD_ERROR_TEXT(TELEMETRY_TOO_LARGE, "TelemetryTooLargeException",
                    "Client sent a push telemetry request larger than the maximum size the broker will accept.")
CORDWOOD_ERROR_TEXT(INVALID_REGISTRATION, "InvalidRegistrationException",
                    "The controller has considered the broker registration to be invalid.")
CORDWOOD_ERROR_TEXT(TRANSACTION_ABORTABLE, "TransactionAbortableException",
                    "The server encountered an error with the transaction. The client can abort the transaction to continue using "
                    "this transactional ID.")
CORDWOOD_ERROR_TEXT(INVALID_RECORD_STATE, "InvalidRecordStateException",
                    "The record state is invalid. The acknowledgement of delivery could not be completed.")
CORDWOOD_ERROR_TEXT(SHARE_SESSION_NOT_FOUND, "ShareSessionNotFoundException", "The share session was not found.")
CORDWOOD_ERROR_TEXT(INVALID_SHARE_SESSION_EPOCH, "InvalidShareSessionEpochException", "The share session epoch is invalid.")
CORDWOOD_ERROR_TEXT(FENCED_STATE_EPOCH, "FencedStateEpochException",
                    "The coordinator rejected the request because the state epoch did not match.")
CORDWOOD_ERROR_TEXT(INVALID_VOTER_KEY, "InvalidVoterKeyException", "The voter key doesn't match the receiving replica's key.")
CORDWOOD_ERROR_TEXT(DUPLICATE_VOTER, "DuplicateVoterException", "The voter is already part of the set of voters.")
CORDWOOD_ERROR_TEXT(VOTER_NOT_FOUND, "VoterNotFoundException", "The voter is not part of the set of voters.")
CORDWOOD_ERROR_TEXT(INVALID_REGULAR_EXPRESSION, "InvalidRegularExpression", "The regular expression is not valid.")
CORDWOOD_ERROR_TEXT(REBOOTSTRAP_REQUIRED, "RebootstrapRequiredException",
                    "Client metadata is stale. The client should rebootstrap to obtain new metadata.")
CORDWOOD_ERROR_TEXT(STREAMS_INVALID_TOPOLOGY, "StreamsInvalidTopologyException", "The supplied topology is invalid.")
CORDWOOD_ERROR_TEXT(STREAMS_INVALID_TOPOLOGY_EPOCH, "StreamsInvalidTopologyEpochException",
                    "The supplied topology epoch is invalid.")
CORDWOOD_ERROR_TEXT(STREAMS_TOPOLOGY_FENCED, "StreamsTopologyFencedException", "The supplied topology epoch is outdated.")
CORDWOOD_ERROR_TEXT(SHARE_SESSION_LIMIT_REACHED, "ShareSessionLimitReachedException",
                    "The limit of share sessions has been reached.")
CORDWOOD_ERROR_TEXT(GROUP_DELETION_FAILED, "GroupDeletionFailedException",
                    "DeleteGroups could not complete; see the error message on the per-group result for details.")
CORDWOOD_ERROR_TEXT(STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED, "StreamsTopologyDescriptionUpdateFailedException",
                    "The broker could not process the topology description update; see the error message for details.")
CORDWOOD_ERROR_TEXT(CONTROLLER_ID_NOT_REGISTERED, "ControllerIdNotRegisteredException",
                    "The given controller ID was not registered.")
