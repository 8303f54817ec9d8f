using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Milena.Security;

namespace Milena.RestProxy.V2;

/// <summary>The consumer instances of this proxy by user, group and name. Their number is bounded.</summary>
internal sealed partial class ConsumerInstances(Upstream upstream, ILogger logger) : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<(Principal? User, string Group, string Name), ConsumerInstance> _instances = [];
    private bool _isDisposed;

    /// <returns>The name of the new instance.</returns>
    /// <exception cref="RejectedException">
    /// The group already has an instance of that name on this proxy, or there are too many instances.
    /// </exception>
    public async Task<string> CreateAsync(HttpContext context, string group, InstanceSettings settings)
    {
        var (client, share) = await upstream.RentClientAsync(context);
        try
        {
            var name = settings.Name ?? $"rest-consumer-{Guid.NewGuid()}";
            AddInstance(
                (context.Caller()?.Principal, group, name),
                key => new ConsumerInstance(
                    client, group, settings with { Name = name }, upstream.Options, logger,
                    instance => _ = ExpireInstanceAsync(key, instance), share));
            return name;
        }
        catch
        {
            share?.Dispose();
            throw;
        }
    }

    /// <param name="user">Null if clients do not log in. Each user has separate instances.</param>
    /// <exception cref="RejectedException">The instance does not exist, or has ended.</exception>
    public ConsumerInstance Find(Principal? user, string group, string name)
    {
        lock (_lock)
        {
            return _instances.GetValueOrDefault((user, group, name)) ?? throw V2Errors.InstanceNotFound(group, name);
        }
    }

    /// <inheritdoc cref="Find"/>
    public Task DeleteAsync(Principal? user, string group, string name)
    {
        lock (_lock)
        {
            if (!_instances.Remove((user, group, name), out var instance))
            {
                throw V2Errors.InstanceNotFound(group, name);
            }

            return instance.CloseAsync(isDone: true);
        }
    }

    /// <summary>Ends all instances, so that their groups need not wait for them.</summary>
    public async ValueTask DisposeAsync()
    {
        List<ConsumerInstance> all;
        lock (_lock)
        {
            _isDisposed = true;
            all = [.. _instances.Values];
            _instances.Clear();
        }

        await Task.WhenAll(all.Select(instance => instance.CloseAsync(isDone: false)));
    }

    private void AddInstance(
        (Principal? User, string Group, string Name) key,
        Func<(Principal? User, string Group, string Name), ConsumerInstance> create)
    {
        lock (_lock)
        {
            if (_isDisposed)
            {
                throw V2Errors.Stopping();
            }

            if (_instances.ContainsKey(key))
            {
                throw V2Errors.InstanceExists();
            }

            if (_instances.Count >= upstream.Options.MaxInstances)
            {
                throw V2Errors.TooManyInstances(upstream.Options.MaxInstances);
            }

            _instances[key] = create(key);
        }
    }

    private async Task ExpireInstanceAsync((Principal? User, string Group, string Name) key, ConsumerInstance instance)
    {
        try
        {
            if (!await instance.TryExpireAsync())
            {
                return;
            }

            Expired(logger, key.Name, key.Group, upstream.Options.InstanceTimeout);
        }
        catch (Exception e)
        {
            // Only log it, because nothing awaits this task. The group detects the missing member by itself.
            NotEnded(logger, e, key.Name, key.Group);
        }

        lock (_lock)
        {
            if (_instances.GetValueOrDefault(key) == instance)
            {
                _instances.Remove(key);
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "The consumer instance {Name} of the group {Group} has ended: no request came for {Timeout}")]
    private static partial void Expired(ILogger logger, string name, string group, TimeSpan timeout);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The consumer instance {Name} of the group {Group} did not end in order")]
    private static partial void NotEnded(ILogger logger, Exception cause, string name, string group);
}
