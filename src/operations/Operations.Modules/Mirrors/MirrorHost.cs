using System.Collections.Concurrent;
using Milena.Client;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Protocol;

namespace Milena.Operations.Modules.Mirrors;

/// <summary>
/// Gives mirror supervisors access to this node's metadata, and forwards their changes to the controller.
/// </summary>
internal sealed class MirrorHost(MetadataStore metadata, ControllerClient controller) : IMirrorHost
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private volatile MirrorCache _cache = new(MetadataImage.Empty, new());
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// Caches converted mirrors, which may have thousands of topics and are read many times a second.
    /// </summary>
    private sealed record MirrorCache(MetadataImage Image, ConcurrentDictionary<string, StoredMirror> Mirrors);

    public Task Changed => Volatile.Read(ref _changed).Task;

    /// <summary>Completes <see cref="Changed"/>. Call it whenever the mirrors in the metadata image change.</summary>
    public void TrackChange() =>
        Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    public StoredMirror? Find(string name)
    {
        var image = metadata.Current;
        var cache = _cache;
        if (!ReferenceEquals(image.Mirrors, cache.Image.Mirrors) || image.TopicsById != cache.Image.TopicsById)
        {
            cache = new MirrorCache(image, new());
            _cache = cache;
        }

        if (!image.Mirrors.ByName.TryGetValue(name, out var mirror))
        {
            return null;
        }

        return cache.Mirrors.GetOrAdd(name, _ => ToStoredMirror(image, mirror));
    }

    public async Task ChangeAsync(AlterMirrorRequest request, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        AlterMirrorResponse response;
        try
        {
            response = await controller.RequestAsync<AlterMirrorResponse>(request, Timeout).WaitAsync(cancellation);
        }
        catch (Exception e) when (ControllerClient.IsNoResponse(e))
        {
            throw new ClientException(
                ErrorCode.NotController, $"This cluster's controller does not respond: {e.Message}", e);
        }

        if (response.ErrorCode != ErrorCode.None)
        {
            throw new ClientException(response.ErrorCode, response.ErrorMessage ?? $"{response.ErrorCode}.");
        }
    }

    private static StoredMirror ToStoredMirror(MetadataImage image, MirrorImage mirror)
    {
        var topics = image.Mirrors.TopicsOf(mirror.Name).Select(topic => new MirrorTopic(
            topic.Name, topic.Id, topic.SourceTopicId, image.FindTopic(topic.Id)?.Partitions.Length ?? 0, topic.State,
            topic.Epoch, topic.Since,
            topic.IsForced, topic.IsPaused, topic.Note, topic.SwitchOffsets, [])
        {
            Progress = topic.Progress,
        });
        return new StoredMirror(
            mirror.Name, mirror.Settings, mirror.SourceClusterId, mirror.IsSuspended, [.. topics], mirror.Deleted)
        {
            Owner = mirror.Owner,
            Connectors = mirror.Connectors,
            Copies = mirror.Copies,
        };
    }
}
