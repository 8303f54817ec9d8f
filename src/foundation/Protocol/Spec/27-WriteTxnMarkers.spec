api 27 WriteTxnMarkers 1-2 flexible 1+

request
  Markers []WritableTxnMarker 0+                              # one entry a producer whose transaction ends
    ProducerId int64 0+                                       # the idempotent producer
    ProducerEpoch int16 0+                                    # its epoch; a higher one fences lower ones
    TransactionResult bool 0+                                 # true commits the transaction, false aborts it
    Topics []WritableTxnMarkerTopic 0+                        # one entry a topic
      Name string 0+                                          # the topic
      PartitionIndexes []int32 0+                             # the partitions, from 0
    CoordinatorEpoch int32 0+                                 # the epoch of the transaction coordinator; a marker of a lower one is refused
    TransactionVersion int8 2+ = 0 ignorable  # the transaction protocol that the marker follows, 2 where epochs grow with each transaction (KIP-890)

response
  Markers []WritableTxnMarkerResult 0+                        # one entry a producer whose transaction ends
    ProducerId int64 0+                                       # the idempotent producer
    Topics []WritableTxnMarkerTopicResult 0+                  # one entry a topic
      Name string 0+                                          # the topic
      Partitions []WritableTxnMarkerPartitionResult 0+        # one entry a partition
        PartitionIndex int32 0+                               # the partition, from 0
        ErrorCode error 0+                                    # what went wrong, 0 for nothing
