using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential;

[Trait("Set", "Full")]
public sealed class DifferentialTests(Peers peers) : IClassFixture<Peers>
{
    /// <summary>Kafka closes the connection on version 6, unless unstable API versions are enabled.</summary>
    private const short HighestStableInitProducerId = 5;
    private const int RandomRequests = 80;

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(5, 300)];

    public static TheoryData<string, short> Cases
    {
        get
        {
            var cases = new TheoryData<string, short>();
            foreach (var scenario in Scenarios.All)
            {
                var api = ApiCatalog.Find((short)scenario.Key)!;
                var maxVersion = scenario.Key == ApiKey.InitProducerId ? HighestStableInitProducerId : api.MaxVersion;
                for (var version = api.MinVersion; version <= maxVersion; version++)
                {
                    cases.Add(scenario.Name, version);
                }
            }

            return cases;
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Cases))]
    public void Milena_responds_as_Kafka_does(string name, short version)
    {
        var scenario = Scenarios.All.Single(candidate => candidate.Name == name);
        peers.Compare(name, scenario.Key, version, scenario.Steps(version));
    }

    [SkippableFact]
    public void Milena_accepts_the_same_broker_setting_changes_as_Kafka()
    {
        var changes = new BrokerSettingChanges();
        peers.Compare("broker settings", changes.Prepare, changes.Steps());
    }

    [SkippableTheory]
    [MemberData(nameof(Seeds))]
    public void Milena_responds_to_random_requests_as_Kafka_does(int seed)
    {
        var generated = new GeneratedRequests(seed);
        peers.Compare(
            $"seed {seed}", generated.Prepare, Enumerable.Range(0, RandomRequests).Select(_ => generated.Next()));
    }
}
