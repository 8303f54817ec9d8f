api 25 AddOffsetsToTxn 0-4 flexible 3+

request
  TransactionalId string 0+                                   # the transactional producer
  ProducerId int64 0+                                         # the idempotent producer
  ProducerEpoch int16 0+                                      # its epoch; a higher one fences lower ones
  GroupId string 0+                                           # the consumer group

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
