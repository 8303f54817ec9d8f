using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Failover;

/// <summary>Keeps <see cref="Standby.Setting"/> current at a source that has this setting. Not thread-safe.</summary>
/// <remarks>
/// A topic is superseded once per cutover, so an operator can overrule it at the source. A forced cutover that is no
/// failover may be a rehearsal. So it supersedes only schedule topics, and only if the source does not respond.
/// </remarks>
internal sealed class SourceStandby
{
    private const string EnabledSetting = "source.standby";

    private const int TopicsPerRequest = 200;

    /// <summary>Keeps a mirror without the permission from filling the source's audit log.</summary>
    private static readonly TimeSpan DenialBackoff = TimeSpan.FromMinutes(10);

    /// <summary>Short, because changes of other mirrors wait meanwhile.</summary>
    private static readonly TimeSpan WithdrawalTimeout = TimeSpan.FromSeconds(3);

    private readonly Dictionary<string, long> _deniedAt = [];

    /// <summary>The context of the last round in which the source had the setting.</summary>
    private MirrorContext? _lastContext;

    /// <summary>Has the topics superseded as soon as the source responds again.</summary>
    public static Task SupersedeLaterAsync(
        MirrorContext context, IEnumerable<MirrorTopic> topics, CancellationToken cancellation) =>
        StoreSupersessionAsync(context, topics, Supersession.Due, cancellation);

    /// <returns>False if the source lacks the setting, or the mirror may not change it.</returns>
    public static async Task<bool> TrySupersedeAsync(
        MirrorContext context, MirrorTopic topic, CancellationToken cancellation)
    {
        var roles = await context.Source.Admin.DescribeStandbyAsync([topic.Name], brokerId: null, cancellation);
        if (!IsEnabled(context.Settings) || roles.Count == 0)
        {
            return false;
        }

        // This is stored first, so that a cutover that fails at any point makes the source active again.
        await SupersedeLaterAsync(context, [topic], cancellation);
        var denied = await WriteRoleAsync(context, [topic.Name], new(SiteRole.Superseded), cancellation);
        var result = denied.Count == 0 ? Supersession.Done : Supersession.None;
        await StoreSupersessionAsync(context, [topic], result, cancellation);
        return denied.Count == 0;
    }

    public async Task<List<MirrorNote>> UpdateAsync(MirrorContext context, CancellationToken cancellation)
    {
        if (!IsEnabled(context.Settings))
        {
            return [];
        }

        var roles = await context.Source.Admin.DescribeStandbyAsync(
            context.Topics.Select(topic => topic.Name), brokerId: null, cancellation);
        var topics = context.Topics.Where(topic => roles.ContainsKey(topic.Name)).ToList();
        if (topics.Count == 0)
        {
            return [];
        }

        _lastContext = context;
        ForgetOldDenials(context.Time);
        var due = topics.FindAll(IsDue);
        var superseded = await SetRoleAsync(context, due, new(SiteRole.Superseded), cancellation);
        await StoreSupersessionAsync(context, superseded, Supersession.Done, cancellation);

        var toFollow = topics.Where(topic => topic.State == MirrorState.Following)
            .Where(topic => IsSupersededHere(topic) || roles[topic.Name].Role == SiteRole.Active);
        var followed = await SetRoleAsync(context, toFollow, new(SiteRole.Followed), cancellation);
        await StoreSupersessionAsync(context, followed.Where(IsSupersededHere), Supersession.None, cancellation);

        await ConfirmBrokersAsync(
            context, topics.FindAll(topic => !IsDue(topic) && !topic.IsBeingForced()), cancellation);
        return DescribeDenials(isUrgent: superseded.Count < due.Count);
    }

    /// <summary>Ends the source's wait at each start if the mirror is removed, or no longer reports.</summary>
    /// <remarks>Another mirror of the same topics sets the role again in its next round.</remarks>
    public async Task WithdrawIfEndedAsync()
    {
        if (_lastContext is not { } context || (context.FindLatestSettings() is { } latest && IsEnabled(latest)))
        {
            return;
        }

        using var timeout = new CancellationTokenSource(WithdrawalTimeout);
        try
        {
            await context.CheckSourceAsync(timeout.Token);
            var roles = await context.Source.Admin.DescribeStandbyAsync(
                context.Topics.Select(topic => topic.Name), brokerId: null, timeout.Token);
            var followed = context.Topics.Where(
                topic => roles.GetValueOrDefault(topic.Name).Role is SiteRole.Followed or SiteRole.Unconfirmed);
            await SetRoleAsync(context, followed, new(SiteRole.Active), timeout.Token);
        }
        catch (Exception e) when (e is ClientException or MirrorRejectedException or OperationCanceledException)
        {
            MirrorLog.SourceStillWaits(context.Log, context.Name, context.Settings.Hide(e.Message));
        }
    }

    private static bool IsEnabled(MirrorSettings settings) => settings.Find(EnabledSetting) != "false";

    private static bool IsDue(MirrorTopic topic)
    {
        var supersession = (Supersession)topic.Progress.Supersession;
        var isRequested = supersession == Supersession.Due || topic.Progress.HasFailover;
        return topic.HasLeftSource() && isRequested && supersession != Supersession.Done;
    }

    /// <summary>Whether this mirror supersedes the topic. No other mirror makes it active again.</summary>
    private static bool IsSupersededHere(MirrorTopic topic) =>
        (Supersession)topic.Progress.Supersession != Supersession.None;

    private static Task StoreSupersessionAsync(
        MirrorContext context, IEnumerable<MirrorTopic> topics, Supersession state, CancellationToken cancellation) =>
        context.UpdateProgressAsync(topics, progress => progress.Supersession = (sbyte)state, cancellation);

    /// <returns>The topics for which the source refuses the change.</returns>
    private static async Task<List<string>> WriteRoleAsync(
        MirrorContext context, IEnumerable<string> topics, Standby role, CancellationToken cancellation)
    {
        IReadOnlyCollection<ConfigChange> change = role.Role == SiteRole.Active
            ? [ConfigChange.Reset(Standby.Setting)]
            : [ConfigChange.Set(Standby.Setting, role.ToString())];
        var denied = new List<string>();
        foreach (var chunk in topics.Chunk(TopicsPerRequest))
        {
            var results = await context.Source.Admin.AlterConfigsAsync(
                chunk.ToDictionary(ConfigResource.Topic, _ => change), cancellation: cancellation);
            if (!results.Errors.Values.All(IsRejection))
            {
                results.ThrowIfFailed();
            }

            denied.AddRange(results.Errors.Keys.Select(resource => resource.Name));
        }

        return denied;
    }

    private static bool IsRejection(ClientException error) =>
        error.Code is ErrorCode.TopicAuthorizationFailed or ErrorCode.PolicyViolation;

    /// <summary>Tells the source's brokers that have just started that these topics are still theirs.</summary>
    private async Task ConfirmBrokersAsync(
        MirrorContext context, List<MirrorTopic> topics, CancellationToken cancellation)
    {
        var admin = context.Source.Admin;
        var cluster = await admin.DescribeClusterAsync(cancellation: cancellation);
        var responses = await Task.WhenAll(cluster.Brokers.Select(broker => DescribeAtBrokerAsync(broker.Id)));
        var reports = responses.SelectMany(roles => roles).ToLookup(role => role.Key, role => role.Value);
        var waiting = topics.Where(topic => reports[topic.Name].Any(role => role.Role == SiteRole.Unconfirmed))
            .Where(topic => !reports[topic.Name].Any(role => role.StopsWriters))
            .ToList();
        if (waiting.Count > 0)
        {
            var newestEpoch = waiting.SelectMany(topic => reports[topic.Name]).Max(role => role.BrokerEpoch);
            await SetRoleAsync(context, waiting, new(SiteRole.Followed, newestEpoch), cancellation);
        }

        async Task<Dictionary<string, Standby>> DescribeAtBrokerAsync(int brokerId)
        {
            try
            {
                return await admin.DescribeStandbyAsync(topics.Select(topic => topic.Name), brokerId, cancellation);
            }
            catch (ClientException e) when (e.IsRetriable || e.Code == ErrorCode.BrokerNotAvailable)
            {
                // A broker that is down waits for nothing. The next round asks it again.
                return [];
            }
        }
    }

    /// <returns>The topics that have got the role.</returns>
    private async Task<List<MirrorTopic>> SetRoleAsync(
        MirrorContext context, IEnumerable<MirrorTopic> topics, Standby role, CancellationToken cancellation)
    {
        var allowed = topics.Where(topic => !_deniedAt.ContainsKey(topic.Name)).ToList();
        foreach (var topic in await WriteRoleAsync(context, allowed.Select(topic => topic.Name), role, cancellation))
        {
            _deniedAt[topic] = context.Time.GetTimestamp();
        }

        return allowed.FindAll(topic => !_deniedAt.ContainsKey(topic.Name));
    }

    private void ForgetOldDenials(TimeProvider time)
    {
        foreach (var (topic, _) in _deniedAt.Where(entry => time.GetElapsedTime(entry.Value) > DenialBackoff).ToList())
        {
            _deniedAt.Remove(topic);
        }
    }

    private List<MirrorNote> DescribeDenials(bool isUrgent)
    {
        if (_deniedAt.Count == 0)
        {
            return [];
        }

        var names = Diagnostics.Checks.Names([.. _deniedAt.Keys.Order(StringComparer.Ordinal)]);
        var text = $"It refuses {Standby.Setting} for {names}, so its schedules, queries and connectors continue "
            + "after a failover. The mirror's user there needs AlterConfigs on these topics.";
        return [new("source", text, isUrgent)];
    }
}
