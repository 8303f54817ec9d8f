api 0 Produce 3-13 flexible 9+

request
  TransactionalId string 3+ null 3+ = null                    # the transactional producer, null for others
  Acks int16 0+                                               # 0: no response; 1: when the leader has it; -1: when all in-sync replicas have it
  TimeoutMs int32 0+                                          # how long the broker may take, in ms
  TopicData []TopicProduceData 0+                             # what to append, topic by topic
    Name string 0-12 ignorable                                # the topic
    TopicId uuid 13+ ignorable                                # the topic by id, all zero where it is named instead
    PartitionData []PartitionProduceData 0+                   # what to append, partition by partition
      Index int32 0+                                          # the partition, from 0
      Records records 0+ null 0+                              # record batches, byte for byte as they lie in the log; null for none
      OriginalCrc uint32 9+ tag 10000 9+ ignorable            # Milena's own, for a failback: the batch's CRC with its first producer, 0 for none

response
  Responses []TopicProduceResponse 0+                         # the response for each topic
    Name string 0-12 ignorable                                # the topic
    TopicId uuid 13+ ignorable                                # the topic by id, all zero where it is named instead
    PartitionResponses []PartitionProduceResponse 0+          # the response for each partition
      Index int32 0+                                          # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      BaseOffset int64 0+                                     # the offset given to the first record
      LogAppendTimeMs int64 2+ = -1 ignorable  # the broker's time of the append, UTC ms since 1970, where that is the records' time; else -1
      LogStartOffset int64 5+ = -1 ignorable                  # the first offset still held, -1 where unknown
      RecordErrors []BatchIndexAndErrorMessage 8+ ignorable   # the records that made the broker refuse the batch; empty where no single one did
        BatchIndex int32 8+                                   # the record's place in its batch, from 0
        BatchIndexErrorMessage string 8+ null 8+ = null       # what was wrong with the record, null where the partition's message says it all
      ErrorMessage string 8+ null 8+ = null ignorable         # the same in words, null where the code says it all
      CurrentLeader LeaderIdAndEpoch 10+ tag 0 10+            # who leads now, when the client asked another broker; absent when it did not
        LeaderId int32 10+ = -1                               # the broker that leads, -1 where unknown
        LeaderEpoch int32 10+ = -1                            # the leader epoch, -1 where unknown
  ThrottleTimeMs int32 1+ = 0 ignorable                       # how long the client is to wait before its next request, in ms, because of a quota
  NodeEndpoints []NodeEndpoint 10+ tag 0 10+                  # where to reach the leaders named above
    NodeId int32 10+                                          # the broker
    Host string 10+                                           # the host name or address
    Port int32 10+                                            # the port
    Rack string 10+ null 10+ = null                           # its rack, null where it has none
