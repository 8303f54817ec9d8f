api 28 TxnOffsetCommit 0-5 flexible 3+

request
  TransactionalId string 0+                                   # the transactional producer
  GroupId string 0+                                           # the consumer group
  ProducerId int64 0+                                         # the idempotent producer
  ProducerEpoch int16 0+                                      # its epoch; a higher one fences lower ones
  GenerationId int32 3+ = -1                                  # the generation that the member knows
  MemberId string 3+ = ""                                     # the member, as the coordinator named it
  GroupInstanceId string 3+ null 3+ = null                    # the name of a static member, null for a dynamic one (KIP-345)
  Topics []TxnOffsetCommitRequestTopic 0+                     # one entry a topic
    Name string 0+                                            # the topic
    Partitions []TxnOffsetCommitRequestPartition 0+           # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      CommittedOffset int64 0+                                # the next offset the group will read
      CommittedLeaderEpoch int32 2+ = -1 ignorable            # the leader epoch of the last record read, -1 where unknown
      CommittedMetadata string 0+ null 0+                     # a note the client keeps with the offset, null for none

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Topics []TxnOffsetCommitResponseTopic 0+                    # one entry a topic
    Name string 0+                                            # the topic
    Partitions []TxnOffsetCommitResponsePartition 0+          # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
