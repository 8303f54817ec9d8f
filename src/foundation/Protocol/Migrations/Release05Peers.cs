namespace Milena.Protocol.Migrations;

/// <summary>Recognizes the programs of 0.5.0, for which the other classes of this folder translate.</summary>
public static class Release05Peers
{
    /// <param name="serves">Whether the broker serves an API.</param>
    public static bool IsBroker(Func<ApiKey, bool> serves) =>
        serves(ApiKey.PauseCommits) && !serves(ApiKey.DescribeReport);

    /// <summary>The arguments are those of the client's ApiVersions request.</summary>
    public static bool IsClient(string? softwareName, string? softwareVersion) =>
        softwareName == "milena" && softwareVersion == "0.5.0";
}
