api 36 SaslAuthenticate 0-2 flexible 2+

request
  AuthBytes bytes 0+                                          # a message of the SASL mechanism

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+                              # the same in words, null where the code says it all
  AuthBytes bytes 0+                                          # a message of the SASL mechanism
  SessionLifetimeMs int64 1+ = 0 ignorable                    # after how many ms the client must authenticate again, 0 for never
