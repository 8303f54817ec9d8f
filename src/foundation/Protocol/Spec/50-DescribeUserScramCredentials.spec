api 50 DescribeUserScramCredentials 0-0 flexible 0+

request
  Users []UserName 0+ null 0+                                 # the users wanted; null or empty for all
    Name string 0+                                            # the user

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+                              # the same in words, null where the code says it all
  Results []DescribeUserScramCredentialsResult 0+             # one entry a user
    User string 0+                                            # the user
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 0+ null 0+                            # the same in words, null where the code says it all
    CredentialInfos []CredentialInfo 0+                       # which credentials the user has
      Mechanism int8 0+                                       # the SCRAM mechanism: 0 unknown, 1 SCRAM-SHA-256, 2 SCRAM-SHA-512
      Iterations int32 0+                                     # how often the password is hashed, 4096 to 16384
