api 1051 AcknowledgeLosses 0-0 flexible 0+

request
  LossIds []int64 0+                                          # the losses to remove; unknown ids are ignored

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
