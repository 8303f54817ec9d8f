using Milena.Client;
using Milena.Operations.Lists;

namespace Milena.Operations.Groups;

/// <summary>What a list of groups is sorted by.</summary>
public enum GroupOrder
{
    Name,
    State,

    /// <summary>The number of unread records.</summary>
    Lag,
}

/// <summary>The filter, sort order and paging of a group list.</summary>
public sealed record GroupQuery
{
    /// <summary>A substring of the group id; case is ignored.</summary>
    public string Text { get; init; } = "";

    /// <summary>What the group id begins with; null for all.</summary>
    public string? Prefix { get; init; }

    /// <summary>The group state to match, such as Stable or Empty; null for all.</summary>
    public string? State { get; init; }

    /// <summary>classic, consumer, share or streams; null for all.</summary>
    public string? Type { get; init; }

    public GroupOrder Order { get; init; }

    public bool IsDescending { get; init; }

    public int Skip { get; init; }

    public int Take { get; init; } = 50;

    /// <summary>Whether to also find the lags in time.</summary>
    public bool WithTimes { get; init; }
}

/// <param name="Members">Null if the group's coordinator does not report the members.</param>
/// <param name="Lag">Null where the group's offsets cannot be read.</param>
public sealed record GroupSummary(GroupListing Group, int? Members, GroupLag? Lag);

/// <param name="Total">How many groups the query finds, on all pages.</param>
public sealed record GroupPage(IReadOnlyList<GroupSummary> Groups, int Total)
{
    /// <summary>
    /// The groups before paging and before the state and prefix filters. Member counts are omitted, and lags are
    /// included only if the query sorts by lag.
    /// </summary>
    public IReadOnlyList<GroupSummary> All { get; init; } = [];

    /// <summary>A warning if groups may be missing or their states are unknown; otherwise null.</summary>
    public string? Problem { get; init; }
}

/// <summary>Finds groups page by page.</summary>
public static class GroupSearch
{
    extension(MilenaClient client)
    {
        /// <summary>
        /// Requests members and lags only for the groups on the page. Sorting by lag needs the lags of all matching
        /// groups.
        /// </summary>
        /// <exception cref="ClientException">A broker does not list its groups.</exception>
        public async Task<GroupPage> FindGroupsAsync(GroupQuery query, CancellationToken cancellation = default)
        {
            var coordinators = await GroupCoordinators.ReadAsync(client.Admin, cancellation).ConfigureAwait(false);
            return await coordinators.RequestAsync(
                group: null, deadline => client.ReadPageAsync(query, coordinators, deadline), cancellation)
                .ConfigureAwait(false);
        }

        private async Task<GroupPage> ReadPageAsync(
            GroupQuery query, GroupCoordinators coordinators, CancellationToken cancellation)
        {
            var all = await client.Admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false);
            var candidates = all.Select(group => group with { State = coordinators.StateOf(group.State) })
                .Where(group => group.Id.Contains(query.Text, StringComparison.OrdinalIgnoreCase))
                .Where(group => MatchesFilter(group.Type, query.Type))
                .ToList();
            var found = candidates.FindAll(
                group => Prefixes.Has(group.Id, query.Prefix) && MatchesFilter(group.State, query.State));

            IReadOnlyDictionary<string, GroupLag>? lags = null;
            if (query.Order == GroupOrder.Lag)
            {
                lags = await client.LagOfGroupsAsync(
                    [.. candidates.Select(group => group.Id)], cancellation: cancellation).ConfigureAwait(false);
            }

            var order = Comparer<GroupListing>.Create(ChooseComparison(query.Order, lags));
            var sorted = query.IsDescending ? found.OrderDescending(order) : found.Order(order);
            var page = sorted.ThenBy(group => group.Id, StringComparer.Ordinal)
                .Skip(query.Skip)
                .Take(query.Take)
                .ToList();

            var ids = page.ConvertAll(group => group.Id);
            var described = client.Admin.DescribeGroupsAsync(ids, cancellation: cancellation);
            var pageLags =
                await ReadPageLagsAsync(client, ids, lags, query.WithTimes, cancellation).ConfigureAwait(false);
            var descriptions = (await described.ConfigureAwait(false)).Values;
            var summaries = page.ConvertAll(group => new GroupSummary(
                group, descriptions.GetValueOrDefault(group.Id)?.Members.Count, pageLags.GetValueOrDefault(group.Id)));
            return new GroupPage(summaries, found.Count)
            {
                All = candidates.ConvertAll(
                    group => new GroupSummary(group, Members: null, lags?.GetValueOrDefault(group.Id))),
                Problem = coordinators.Problem,
            };
        }
    }

    private static bool MatchesFilter(string value, string? filter) =>
        filter is null || value.Equals(filter, StringComparison.OrdinalIgnoreCase);

    private static Comparison<GroupListing> ChooseComparison(
        GroupOrder order, IReadOnlyDictionary<string, GroupLag>? lags)
    {
        return order switch
        {
            GroupOrder.State => (left, right) => string.CompareOrdinal(left.State, right.State),
            GroupOrder.Lag => (left, right) => Nullable.Compare(GetLag(left), GetLag(right)),
            _ => (left, right) => string.CompareOrdinal(left.Id, right.Id),
        };

        long? GetLag(GroupListing group) => lags!.GetValueOrDefault(group.Id)?.KnownRecords;
    }

    /// <param name="knownLags">The lags that were read for sorting, without times; null if none were.</param>
    private static async Task<IReadOnlyDictionary<string, GroupLag>> ReadPageLagsAsync(
        MilenaClient client,
        List<string> ids,
        IReadOnlyDictionary<string, GroupLag>? knownLags,
        bool withTimes,
        CancellationToken cancellation)
    {
        if (knownLags is null)
        {
            return await client.LagOfGroupsAsync(ids, withTimes, cancellation).ConfigureAwait(false);
        }

        IReadOnlyCollection<GroupLag> lags = [.. ids.Where(knownLags.ContainsKey).Select(id => knownLags[id])];
        if (withTimes)
        {
            lags = await UnreadRecords.FindTimesAsync(client, lags, cancellation).ConfigureAwait(false);
        }

        return lags.ToDictionary(lag => lag.Group);
    }
}
