api 1042 RestoreRecords 0-0 flexible 0+

request
  TimeoutMs int32 0+                                          # how long the request may wait for the other replicas
  TopicId uuid 0+                                             # the topic
  PartitionIndex int32 0+                                     # the partition, from 0
  LogStartOffset int64 0+                                     # the log start offset is first raised to it; at most the high watermark
  Records records 0+ null 0+                                  # null, or one batch whose base offset is the log end offset; it may have gaps
  ChecksKeys bool 0+ tag 0 0+                                 # whether a key index checks the keys as it checks produced ones
  OriginalCrc uint32 0+ tag 1 0+                              # as in Produce

response
  ThrottleTimeMs int32 0+                                     # how long the client has to wait because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing; OFFSET_OUT_OF_RANGE if the log ends elsewhere
  ErrorMessage string 0+ null 0+ = null                       # a sentence about the error, null if the code says enough
