data LeaderChangeMessage 0-1 flexible 0+
  struct Voter 0+                                             # a voter of the quorum
    VoterId int32 0+                                          # the voter
    VoterDirectoryId uuid 1+                                  # the log directory that the voter's log lies in
  Version int16 0+                                            # the version of this record's schema
  LeaderId int32 0+                                           # the broker that leads
  Voters []Voter 0+                                           # all voters
  GrantingVoters []Voter 0+                                   # the voters that elected the leader
