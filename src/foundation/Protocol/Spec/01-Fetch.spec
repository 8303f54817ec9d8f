api 1 Fetch 4-18 flexible 12+

request
  ClusterId string 12+ null 12+ tag 0 12+ = null ignorable    # the cluster, null where the client does not care
  ReplicaId int32 0-14 = -1                                   # the follower that asks, -1 for a client
  ReplicaState ReplicaState 15+ tag 1 15+                     # the follower that asks; the default for a client
    ReplicaId int32 15+ = -1                                  # the follower that asks, -1 for a client
    ReplicaEpoch int64 15+ = -1                               # the broker epoch of the follower's incarnation, -1 for none
  DiskSyncMs int32 15+ tag 10000 15+ ignorable                # Milena's own: how long the follower's quickest recent sync took, in ms
  MaxWaitMs int32 0+                                          # how long to wait for MinBytes, in ms
  MinBytes int32 0+                                           # respond as soon as there is this much
  MaxBytes int32 3+ = 0x7fffffff ignorable                    # respond with at most this much, but for a first batch that is larger
  IsolationLevel int8 4+ = 0 ignorable                        # 0 reads what is committed to the log, 1 what is committed by transactions
  SessionId int32 7+ = 0 ignorable                            # the fetch session, 0 for none (KIP-227)
  SessionEpoch int32 7+ = -1 ignorable                        # the place of this request in its session
  Topics []FetchTopic 0+                                      # one entry a topic
    Topic string 0-12 ignorable                               # the topic
    TopicId uuid 13+ ignorable                                # the topic by id, all zero where it is named instead
    Partitions []FetchPartition 0+                            # one entry a partition
      Partition int32 0+                                      # the partition, from 0
      CurrentLeaderEpoch int32 9+ = -1 ignorable  # the leader epoch that the client knows, -1 where it does not; an older or newer one is refused (KIP-320)
      FetchOffset int64 0+                                    # the first offset wanted
      LastFetchedEpoch int32 12+ = -1  # the leader epoch of the last record the follower holds, -1 unknown; a log that diverged is noticed by it (KIP-595)
      LogStartOffset int64 5+ = -1 ignorable                  # the first offset still held, -1 where unknown
      PartitionMaxBytes int32 0+                              # at most this much of the partition
      ReplicaDirectoryId uuid 17+ tag 0 17+ ignorable         # the log directory that the replica lies in, all zero where unknown
      HighWatermark int64 18+ tag 1 18+ = 9223372036854775807 ignorable  # the end of what all in-sync replicas hold, exclusive
  ForgottenTopicsData []ForgottenTopic 7+                     # partitions to drop from the fetch session
    Topic string 7-12 ignorable                               # the topic
    TopicId uuid 13+ ignorable                                # the topic by id, all zero where it is named instead
    Partitions []int32 7+                                     # the partitions, from 0
  RackId string 11+ = "" ignorable                            # where the client is, so that a near replica may serve it (KIP-392)
  RecoveryEpoch int32 12+ tag 10010 12+ ignorable             # Milena's own: the epoch of the last forced recovery in the sender's metadata log

response
  ThrottleTimeMs int32 1+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 7+ ignorable                                # what went wrong, 0 for nothing
  SessionId int32 7+ = 0                                      # the fetch session, 0 for none (KIP-227)
  Responses []FetchableTopicResponse 0+                       # the response for each topic
    Topic string 0-12 ignorable                               # the topic
    TopicId uuid 13+ ignorable                                # the topic by id, all zero where it is named instead
    Partitions []PartitionData 0+                             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      HighWatermark int64 0+                                  # the end of what all in-sync replicas hold, exclusive
      LastStableOffset int64 4+ = -1 ignorable                # the end of what no open transaction touches, exclusive; -1 where unknown
      LogStartOffset int64 5+ = -1 ignorable                  # the first offset still held, -1 where unknown
      DivergingEpoch EpochEndOffset 12+ tag 0 12+             # where the leader's log parts from the follower's; absent where it does not
        Epoch int32 12+ = -1                                  # the largest epoch that the leader holds and that is not above the follower's
        EndOffset int64 12+ = -1                              # where the epoch ends, exclusive; -1 for none
      AgeSeconds int32 15+ tag 10000 15+ ignorable            # Milena's own, for followers: how long ago the records reached the partition, at least
      PurgedOffset int64 15+ tag 10001 15+ ignorable          # Milena's own, for followers: tombstones and markers may be missing below it
      CompactionEndOffset int64 15+ tag 10002 15+ = -1 ignorable  # Milena's own, for followers: no record from here on has replaced one that these lack
      CompactionEndEpoch int32 15+ tag 10003 15+ = -1 ignorable  # Milena's own, for followers: the leader epoch of the record before that offset
      DamageEndOffset int64 12+ tag 10004 12+ = -1 ignorable  # Milena's own, with CORRUPT_MESSAGE: the offset after the unreadable records
      CurrentLeader LeaderIdAndEpoch 12+ tag 1 12+            # who leads now, when the client asked another broker; absent when it did not
        LeaderId int32 12+ = -1                               # the broker that leads, -1 where unknown
        LeaderEpoch int32 12+ = -1                            # the leader epoch, -1 where unknown
      SnapshotId SnapshotId 12+ tag 2 12+                     # the snapshot that holds what the log no longer does; absent where the log goes on
        EndOffset int64 0+ = -1                               # the offset at which the snapshot ends, exclusive; -1 for none
        Epoch int32 0+ = -1                                   # the leader epoch of the last record in the snapshot, -1 for none
      AbortedTransactions []AbortedTransaction 4+ null 4+ ignorable  # the aborted transactions among the records, to be skipped by readers of committed ones; null for readers of all
        ProducerId int64 4+                                   # the idempotent producer
        FirstOffset int64 4+                                  # the first offset of the transaction
      PreferredReadReplica int32 11+ = -1                     # a replica nearer to the client, to be read from next time; -1 for the leader (KIP-392)
      Records records 0+ null 0+                              # record batches, byte for byte as they lie in the log; null for none
  NodeEndpoints []NodeEndpoint 16+ tag 0 16+                  # where to reach the leaders named above
    NodeId int32 16+                                          # the broker
    Host string 16+                                           # the host name or address
    Port int32 16+                                            # the port
    Rack string 16+ null 16+ = null                           # its rack, null where it has none
