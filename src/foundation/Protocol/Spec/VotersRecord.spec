data VotersRecord 0 flexible 0+
  Version int16 0+                                            # the version of this record's schema
  Voters []Voter 0+                                           # all voters
    VoterId int32 0+                                          # the voter
    VoterDirectoryId uuid 0+                                  # the log directory that the voter's log lies in
    Endpoints []Endpoint 0+                                   # where to reach the voter, listener by listener
      Name string 0+                                          # the listener
      Host string 0+                                          # the host name or address
      Port uint16 0+                                          # the port
    KRaftVersionFeature KRaftVersionFeature 0+                # the kraft.version levels that the voter has code for
      MinSupportedVersion int16 0+                            # the lowest level it has code for, inclusive
      MaxSupportedVersion int16 0+                            # the highest level it has code for, inclusive
  RecoveryEpoch int32 0+ tag 10010 0+ ignorable               # Milena's own: the epoch that the last forced recovery began, 0 for none
