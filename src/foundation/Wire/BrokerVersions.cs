using Milena.Model;
using Milena.Protocol;

namespace Milena.Wire;

/// <summary>The newest version of each API that a broker and this program both know.</summary>
internal sealed class BrokerVersions
{
    /// <summary>
    /// The version of ApiVersions that a client sends first. Older brokers refuse it with a response that the client
    /// can read.
    /// </summary>
    public const short RequestVersion = 3;

    /// <summary>The name by which this client's software makes itself known to brokers.</summary>
    public const string SoftwareName = "milena";

    private readonly Dictionary<ApiKey, short> _versions = [];

    /// <summary>
    /// Chooses the versions from a broker's response to ApiVersions. An API without a common version is left out.
    /// </summary>
    public BrokerVersions(IEnumerable<ApiVersionsResponse.ApiVersion> served)
    {
        foreach (var api in served)
        {
            if (ApiCatalog.Find(api.ApiKey) is not { } ownApi)
            {
                continue;
            }

            var version = Math.Min(ownApi.MaxVersion, api.MaxVersion);
            if (version >= Math.Max(ownApi.MinVersion, api.MinVersion))
            {
                _versions[(ApiKey)api.ApiKey] = version;
            }
        }
    }

    /// <summary>The first request that a client sends to a broker.</summary>
    public static ApiVersionsRequest Request() =>
        new()
        {
            ClientSoftwareName = SoftwareName,
            ClientSoftwareVersion = typeof(BrokerVersions).Assembly.GetName().Version!.ToString(3),
        };

    /// <summary>Chooses the versions from a broker's response.</summary>
    /// <param name="answer">The response to <see cref="Request"/>.</param>
    /// <exception cref="IOException">The broker is too old for that request.</exception>
    public static BrokerVersions Of(ApiVersionsResponse answer)
    {
        if (answer.ErrorCode != ErrorCode.None)
        {
            throw new IOException(
                $"The broker responds with {answer.ErrorCode} to ApiVersions version {RequestVersion}.");
        }

        return new BrokerVersions(answer.ApiKeys);
    }

    /// <summary>Finds the version to use for an API.</summary>
    /// <returns>False if broker and client have no version in common.</returns>
    public bool TryFind(ApiKey key, out short version) => _versions.TryGetValue(key, out version);
}
