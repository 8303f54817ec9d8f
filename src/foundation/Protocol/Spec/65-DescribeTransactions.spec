api 65 DescribeTransactions 0-0 flexible 0+

request
  TransactionalIds []string 0+                                # the transactional producers wanted

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  TransactionStates []TransactionState 0+                     # one entry a transaction
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    TransactionalId string 0+                                 # the transactional producer
    TransactionState string 0+                                # the transaction's state in words, such as Ongoing
    TransactionTimeoutMs int32 0+                             # how long a transaction may stay open before it is aborted, in ms
    TransactionStartTimeMs int64 0+                           # when the transaction began, UTC ms since 1970; -1 where none is open
    ProducerId int64 0+                                       # the idempotent producer
    ProducerEpoch int16 0+                                    # its epoch; a higher one fences lower ones
    Topics []TopicData 0+                                     # one entry a topic
      Topic string 0+                                         # the topic
      Partitions []int32 0+                                   # one entry a partition
