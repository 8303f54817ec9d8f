api 64 UnregisterBroker 0-0 flexible 0+

request
  BrokerId int32 0+                                           # the broker

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+                              # the same in words, null where the code says it all
