using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>The APIs that the quorum's port serves and reports in ApiVersions.</summary>
internal static class QuorumApis
{
    /// <summary>The feature that says how voters are changed; level 1 is KIP-853's.</summary>
    public const string KRaftVersion = "kraft.version";

    // The first versions that carry a replica's directory id. Without it the sender would look like a different replica
    // (KIP-853).
    private static readonly Dictionary<short, short> LowestVersions = new()
    {
        [FetchRequest.ApiKey] = 17,
        [ApiVersionsRequest.ApiKey] = 0,
        [VoteRequest.ApiKey] = 1,
        [BeginQuorumEpochRequest.ApiKey] = 1,
        [EndQuorumEpochRequest.ApiKey] = 1,
        [DescribeQuorumRequest.ApiKey] = 2,
        [FetchSnapshotRequest.ApiKey] = 1,
        [AddRaftVoterRequest.ApiKey] = 0,
        [RemoveRaftVoterRequest.ApiKey] = 0,
        [UpdateRaftVoterRequest.ApiKey] = 0,
    };

    public static bool Serves(short key, short version) =>
        LowestVersions.TryGetValue(key, out var lowest)
        && version >= lowest
        && version <= ApiCatalog.Find(key)!.MaxVersion;

    /// <summary>Whether the node that sent this response supports the quorum's kraft.version.</summary>
    public static bool CanVote(ApiVersionsResponse response) =>
        response.SupportedFeatures.Exists(
            feature => feature.Name == KRaftVersion
                && feature.MinVersion <= VoterSet.KRaftVersion
                && feature.MaxVersion >= VoterSet.KRaftVersion);

    public static ApiVersionsResponse Versions(ErrorCode error = ErrorCode.None) => new()
    {
        ErrorCode = error,
        ApiKeys = [.. LowestVersions.OrderBy(api => api.Key).Select(api => new ApiVersionsResponse.ApiVersion
        {
            ApiKey = api.Key,
            MinVersion = api.Value,
            MaxVersion = ApiCatalog.Find(api.Key)!.MaxVersion,
        })],
        SupportedFeatures = error == ErrorCode.None
            ? [new() { Name = KRaftVersion, MinVersion = 0, MaxVersion = VoterSet.KRaftVersion }]
            : [],
    };
}
