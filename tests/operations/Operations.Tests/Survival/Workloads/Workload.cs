using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>An application that books orders by means of one feature.</summary>
/// <remarks>
/// A <i>client</i> runs in the test, and connects to the active site when it starts. A <i>job</i> runs in the cluster.
/// </remarks>
internal abstract class Workload(string topic, Deployment deployment) : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-survival-");

    /// <summary>The topic of the orders. The application's group or connector has the same name.</summary>
    public string Topic => topic;

    protected string Output => $"{topic}-out";

    /// <summary>For what the application keeps outside the clusters.</summary>
    protected string DataPath => Path.Combine(_folder.FullName, "data");

    protected Site Site => deployment.Active;

    protected virtual Dictionary<string, string> TopicSettings => [];

    public virtual Task CreateAsync() => CreateTopicAsync(Topic, TopicSettings);

    public virtual async Task RecreateTopicAsync()
    {
        await Site.Admin.DeleteTopicAsync(Topic);
        await CreateTopicAsync(Topic, TopicSettings);
    }

    public virtual async Task PlaceAsync(List<Order> orders)
    {
        await using var client = Site.Connect();
        await Task.WhenAll(orders.Select(order => SendAsync(client, order).AsTask()));
    }

    /// <summary>Returns the ids of the orders in the topic.</summary>
    public virtual Task<List<int>> ReadOrdersAsync() => ReadIdsAsync(Topic);

    /// <summary>Returns each order's id as often as the application's user sees it booked.</summary>
    public abstract Task<List<int>> ReadResultAsync();

    /// <summary>Returns what the application tells its operator, with its errors.</summary>
    public virtual Task<string> ReadStatusAsync() => Task.FromResult("");

    /// <summary>Runs the command that an error has named.</summary>
    public virtual Task ContinueAsync(string command) => Site.RunLineAsync(command);

    /// <summary>Waits until the application has stored its position behind all orders.</summary>
    public virtual Task WhenCommittedAsync() => Task.CompletedTask;

    /// <summary>Waits until the mirror has created the job at its site.</summary>
    public virtual Task WhenCopiedAsync(Site target) => Task.CompletedTask;

    public virtual Task StartClientAsync() => Task.CompletedTask;

    public virtual Task StopClientAsync() => Task.CompletedTask;

    public virtual Task StopJobAsync() => Task.CompletedTask;

    public virtual Task ResumeJobAsync() => Task.CompletedTask;

    /// <summary>Starts the job's copy after a planned cutover, unless the mirror does that.</summary>
    public virtual Task TakeJobOverAsync() => Task.CompletedTask;

    public virtual ValueTask DisposeAsync()
    {
        _folder.Delete(recursive: true);
        return ValueTask.CompletedTask;
    }

    protected virtual ValueTask<RecordPosition> SendAsync(MilenaClient client, Order order) =>
        client.SendAsync(Topic, order.Customer, order.ToJson());

    protected Task CreateTopicAsync(string name, Dictionary<string, string>? settings = null) =>
        Site.Admin.CreateTopicAsync(name, partitions: 2, configs: settings);

    protected async Task<List<int>> ReadIdsAsync(string name) =>
        [.. (await Site.ReadCommittedAsync(name)).Where(record => record.Bytes.Length > 0).Select(record => record.Id)];

    protected async Task WhenGroupHasCommittedAsync(string group)
    {
        var ends = await Site.GetEndOffsetsAsync(Topic);
        await Wait.UntilAsync(
            () => Site.Admin.ListGroupOffsetsAsync(group),
            offsets => ends.All(end => offsets.GetValueOrDefault(end.Key).Offset == end.Value));
    }
}
