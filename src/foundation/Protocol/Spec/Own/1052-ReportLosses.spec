api 1052 ReportLosses 0-0 flexible 0+

request
  BrokerId int32 0+                                           # the broker that found the losses; only the controller takes this request
  Losses []ReportedLoss 0+                                    # one entry a loss, in the order in which they were found
    TopicId uuid 0+                                           # the topic
    PartitionIndex int32 0+                                   # the partition, from 0
    Kind int8 0+                                              # a LossKind
    FirstOffset int64 0+                                      # the first lost offset, -1 if unknown
    EndOffset int64 0+                                        # the offset after the last lost one, -1 if unknown
    FoundAtMs int64 0+                                        # when the loss was found, in ms since 1970
    Reason string 0+                                          # what has happened, as a clause

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
