api 79 ShareAcknowledge 1-2 flexible 0+

request
  GroupId string 0+ null 0+ = null                            # the share group; null is refused
  MemberId string 0+ null 0+                                  # the member, by an id that it chose for its life; null is refused
  ShareSessionEpoch int32 0+                                  # the place of this request in its share session; 0 opens one, -1 closes it
  IsRenewAck bool 2+ = false                                  # whether acknowledgements may renew the lock on records
  Topics []AcknowledgeTopic 0+                                # one entry a topic
    TopicId uuid 0+                                           # the topic's id
    Partitions []AcknowledgePartition 0+                      # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      AcknowledgementBatches []AcknowledgementBatch 0+        # what became of records that were acquired before
        FirstOffset int64 0+                                  # the first offset, inclusive
        LastOffset int64 0+                                   # the last offset, inclusive
        AcknowledgeTypes []int8 0+                            # for each record, or once for all: 0 gap, 1 accept, 2 release, 3 reject, 4 renew
        IsUnread bool 0+ tag 10000 0+ ignorable               # Milena's own: whether released records never reached the application

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+ = null                       # the same in words, null where the code says it all
  AcquisitionLockTimeoutMs int32 2+ ignorable                 # how long acquired records stay locked, in ms
  Responses []ShareAcknowledgeTopicResponse 0+                # the response for each topic
    TopicId uuid 0+                                           # the topic's id
    Partitions []PartitionData 0+                             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      ErrorMessage string 0+ null 0+ = null                   # the same in words, null where the code says it all
      CurrentLeader LeaderIdAndEpoch 0+                       # who leads now, when the client asked another broker; absent when it did not
        LeaderId int32 0+                                     # the broker that leads
        LeaderEpoch int32 0+                                  # the leader epoch
  NodeEndpoints []NodeEndpoint 0+                             # where to reach the leaders named above
    NodeId int32 0+                                           # the broker
    Host string 0+                                            # the host name or address
    Port int32 0+                                             # the port
    Rack string 0+ null 0+ = null                             # its rack, null where it has none
