using System.Globalization;
using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Tests.Mirrors.Failover.Sites;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>Gives each order a user with a password, an ACL and a quota. It is booked if all three exist.</summary>
internal sealed class AccessGrants(string topic, Deployment deployment) : Workload(topic, deployment)
{
    private const string Quota = "producer_byte_rate";

    private readonly List<(Site Site, Order Order)> _grants = [];

    public override Task PlaceAsync(List<Order> orders)
    {
        _grants.AddRange(orders.Select(order => (Site, order)));
        return Task.WhenAll(orders.Select(GrantAccessAsync));
    }

    /// <summary>Repeats the changes that were made at the other site.</summary>
    public override Task ContinueAsync(string command) =>
        Task.WhenAll(_grants.Where(grant => grant.Site != Site).Select(grant => GrantAccessAsync(grant.Order)));

    public override async Task<List<int>> ReadResultAsync()
    {
        var users = await Site.Admin.DescribeScramUsersAsync();
        var rules = await Site.Admin.DescribeAclsAsync();
        var quotas = await Site.Admin.DescribeQuotasAsync();
        return
        [
            .. users.Keys.Where(user => rules.Contains(CreateRule(user)) && quotas.ContainsKey(new QuotaEntity(user)))
                .Select(user => int.Parse(user, CultureInfo.InvariantCulture)),
        ];
    }

    private static AclRule CreateRule(string user) =>
        new(AclResourceType.Group, $"group-{user}", $"User:{user}", AclOperation.Read);

    private async Task GrantAccessAsync(Order order)
    {
        var user = $"{order.Id}";
        await Site.Admin.SetScramPasswordAsync(user, $"password of {user}");
        (await Site.Admin.CreateAclsAsync([CreateRule(user)])).ThrowIfFailed();
        await Site.Admin.AlterQuotasAsync(new QuotaEntity(user), new Dictionary<string, double?> { [Quota] = 1000 });
    }
}
