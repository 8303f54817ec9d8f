using Milena.Model;
using Milena.Protocol;

namespace Milena.Wire;

/// <summary>The newest version of each API that a broker and this program both know.</summary>
public sealed class BrokerVersions
{
    /// <summary>The version of the first request that a client makes. Brokers that know only older ones say so in an answer that it understands.</summary>
    public const short QuestionVersion = 3;

    private readonly Dictionary<ApiKey, short> _versions = [];

    public BrokerVersions(IEnumerable<ApiVersionsResponse.ApiVersion> served)
    {
        foreach (var api in served)
        {
            if (ApiCatalog.Find(api.ApiKey) is { } known && Math.Min(known.MaxVersion, api.MaxVersion) is var version && version >= Math.Max(known.MinVersion, api.MinVersion))
            {
                _versions[(ApiKey)api.ApiKey] = version;
            }
        }
    }

    /// <summary>What a client asks a broker first.</summary>
    public static ApiVersionsRequest Question() => new() { ClientSoftwareName = "milena", ClientSoftwareVersion = typeof(BrokerVersions).Assembly.GetName().Version!.ToString(3) };

    /// <param name="answer">To <see cref="Question"/>.</param>
    /// <exception cref="IOException">The broker is older than that question.</exception>
    public static BrokerVersions Of(ApiVersionsResponse answer) => answer.ErrorCode == ErrorCode.None
        ? new BrokerVersions(answer.ApiKeys)
        : throw new IOException($"The broker answers {answer.ErrorCode} to ApiVersions version {QuestionVersion}.");

    /// <returns>False when they have none in common.</returns>
    public bool TryFind(ApiKey key, out short version) => _versions.TryGetValue(key, out version);
}
