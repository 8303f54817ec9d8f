using System.Net;

namespace Milena.Operations.Diagnostics;

/// <summary>Finds topics with a single replica in a cluster that is large enough to replicate them.</summary>
internal sealed class SingleCopies : ICheck
{
    private const int RecommendedReplicas = 3;

    public IEnumerable<Finding> Check(Facts facts)
    {
        if (facts.Brokers.Count < RecommendedReplicas)
        {
            return [];
        }

        var topics = facts.Topics.Where(topic => topic.Replicas == 1).ToList();
        if (topics.Count == 0)
        {
            return [];
        }

        return [new(
            Danger.Warning,
            $"These topics have one replica in a cluster of {facts.Brokers.Count} brokers, and lose their records with a disk: "
                + $"{Checks.Names([.. topics.Select(topic => topic.Topic.Name)])}.",
            topics.TrueForAll(topic => topic.IsGrowing) ? TopicFacts.GrowthAdvice : FormatAdvice(facts))];
    }

    private static string FormatAdvice(Facts facts)
    {
        var ids = facts.Brokers.Where(broker => !broker.IsCordoned).Select(broker => broker.Id).ToList();
        if (ids.Count < RecommendedReplicas)
        {
            return "Too few brokers take new replicas. Add brokers, or reset cordoned.log.dirs. Then: "
                + $"milena partition reassign TOPIC --replicas {RecommendedReplicas}";
        }

        return "Give them more: milena partition reassign TOPIC --brokers "
            + $"{string.Join(',', ids.Take(RecommendedReplicas))} --replicas {RecommendedReplicas}";
    }
}

/// <summary>Finds replicated topics whose <c>min.insync.replicas</c> tolerates no broker failure.</summary>
internal sealed class NoBrokerToSpare : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        var topics = facts.Topics.Where(topic => topic.Replicas > 1 && topic.MinInSync >= topic.Replicas).ToList();
        if (topics.Count == 0)
        {
            return [];
        }

        const string ManualAdvice = "Give them three replicas: milena partition reassign TOPIC --replicas 3. "
            + "If they have as many, set it one lower: milena config set topic TOPIC min.insync.replicas=NUMBER";
        return [new(
            Danger.Warning,
            "These topics refuse records as soon as one broker is away, because min.insync.replicas is as large as their number of replicas: "
                + $"{Checks.Names([.. topics.Select(topic => topic.Topic.Name)])}.",
            topics.TrueForAll(topic => topic.IsGrowing) ? TopicFacts.GrowthAdvice : ManualAdvice)];
    }
}

internal sealed class UncleanElections : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        var names = facts.Topics.Where(
            topic => topic.Replicas > 1 && topic.Settings.GetValueOrDefault("unclean.leader.election.enable") == "true")
            .Select(topic => topic.Topic.Name)
            .ToList();
        if (names.Count == 0)
        {
            return [];
        }

        return [new(
            Danger.Warning,
            $"These topics take replicas as leaders that lack records, which are lost then: {Checks.Names(names)}.",
            "Set unclean.leader.election.enable=false for them, or for all brokers: "
                + "milena config set broker all unclean.leader.election.enable=false")];
    }
}

/// <summary>Finds clusters that use ACLs but still create topics automatically.</summary>
internal sealed class AutomaticTopics : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        if (!facts.Brokers.Any(HasAclsAndAutoCreation))
        {
            return [];
        }

        return [new(
            Danger.Notice,
            "The cluster has ACLs, and creates a topic for every name that a client mistypes and may use.",
            "Set auto.create.topics.enable=false in the configuration of all brokers.")];
    }

    private static bool HasAclsAndAutoCreation(BrokerFacts broker) =>
        broker.Settings.GetValueOrDefault("auto.create.topics.enable") == "true"
            && broker.Settings.GetValueOrDefault("authorizer.class.name") is { Length: > 0 };
}

/// <summary>Finds listeners that other machines reach, and that ask for neither a password nor a certificate.</summary>
internal sealed class OpenListeners : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        from listener in (broker.Settings.GetValueOrDefault("listeners") ?? "")
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
        where IsOpen(listener, broker.Settings)
        select new Finding(
            Danger.Serious,
            $"The listener {listener} of broker {broker.Id} is open to other machines and has no authentication.",
            "Have clients authenticate (docs/operate/security.md), or listen on 127.0.0.1 alone.");

    private static bool IsOpen(string listener, IReadOnlyDictionary<string, string> settings)
    {
        if (listener.Split("://") is not [var name, var address] || !address.Contains(':'))
        {
            return false;
        }

        var host = address[..address.LastIndexOf(':')].Trim('[', ']');
        var isLocal = host == "localhost" || (IPAddress.TryParse(host, out var ip) && IPAddress.IsLoopback(ip));
        if (isLocal)
        {
            return false;
        }

        var protocol = FindSecurityProtocol(name, settings);
        if (protocol.Equals("SSL", StringComparison.OrdinalIgnoreCase))
        {
            var clientAuth = settings.GetValueOrDefault($"listener.name.{name.ToLowerInvariant()}.ssl.client.auth")
                ?? settings.GetValueOrDefault("ssl.client.auth");
            return clientAuth != "required";
        }

        return protocol.Equals("PLAINTEXT", StringComparison.OrdinalIgnoreCase);
    }

    private static string FindSecurityProtocol(string listenerName, IReadOnlyDictionary<string, string> settings)
    {
        var protocolMap = settings.GetValueOrDefault("listener.security.protocol.map") ?? "";
        foreach (var entry in protocolMap.Split(',', StringSplitOptions.TrimEntries))
        {
            if (entry.Split(':') is [var name, var protocol]
                && name.Equals(listenerName, StringComparison.OrdinalIgnoreCase))
            {
                return protocol;
            }
        }

        return listenerName;
    }
}
