api 17 SaslHandshake 0-1 flexible none

request
  Mechanism string 0+                                         # the SASL mechanism the client wants, such as SCRAM-SHA-256

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  Mechanisms []string 0+                                      # the SASL mechanisms that the broker takes
