using System.Text.Json;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Metadata.Image;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Services;
using Milena.SchemaRegistry.Mirroring;
using Milena.Wire;

namespace Milena.Operations.Modules.Mirrors;

/// <summary>
/// Keeps a connection to each mirror's source schema registry, in sync with the metadata. Every node's registry uses
/// them. Thread-safe.
/// </summary>
internal sealed class SourceRegistries(MetadataStore metadata, SchemasService schemas) : IRegistryMirrors
{
    /// <summary>Leaves time for the other checks within the request that starts a mirror.</summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (MirrorSettings Settings, HttpClient Http, RegistryMirror Mirror)> _registries =
        [];
    private MirrorsImage _lastImage = MirrorsImage.Empty;
    private IReadOnlyList<RegistryMirror> _all = [];

    public IReadOnlyList<RegistryMirror> All()
    {
        lock (_gate)
        {
            SyncWithMetadata();
            return _all;
        }
    }

    /// <exception cref="InvalidOperationException">The mirror has just been changed or stopped.</exception>
    public RegistryMirror GetRegistryMirror(string mirror)
    {
        lock (_gate)
        {
            SyncWithMetadata();
            if (!_registries.TryGetValue(mirror, out var open))
            {
                throw new InvalidOperationException("The mirror copies no schemas.");
            }

            return open.Mirror;
        }
    }

    /// <summary>Checks that readers here would get the right schemas for the topics of a new mirror.</summary>
    /// <exception cref="MirrorRejectedException">An id of their schemas means another schema here.</exception>
    public async Task RequireFreeIdsAsync(MirrorSettings settings, HashSet<string> topics)
    {
        if (settings.SchemasUrl is not { } url)
        {
            return;
        }

        using var http = SourceService.Open(settings, url);
        using var timeout = new CancellationTokenSource(CheckTimeout);
        IEnumerable<SchemaNote> conflicts;
        try
        {
            conflicts = await new RegistryMirror(schemas.Open(), http).FindIdConflictsAsync(timeout.Token);
        }
        catch (Exception e) when (
            e is HttpRequestException or JsonException or OperationCanceledException or TimeoutException
                or ClientException)
        {
            // A mirror may start without its registry. Its rounds report this failure, and then any conflict.
            return;
        }

        var conflict = conflicts.FirstOrDefault(
            note => SchemaCopier.FindTopicOfSubject(note.Subject, topics) is { } topic && topics.Contains(topic));
        if (conflict is not null)
        {
            throw new MirrorRejectedException(
                $"The source's subject {conflict.Subject} is in conflict with this registry. {conflict.Text} "
                    + "Or leave its topic out with --exclude-topics.");
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _registries.Values.ToList().ForEach(open => open.Http.Dispose());
        }
    }

    /// <summary>Whether the mirror copies a topic whose records may have schemas of the subject.</summary>
    private bool IsArriving(string mirror, string subject)
    {
        var topics = metadata.Current.Mirrors.TopicsOf(mirror).ToList();
        var name = SchemaCopier.FindTopicOfSubject(subject, [.. topics.Select(topic => topic.Name)]);
        return topics.Exists(topic => topic.State < MirrorState.Switched && (name is null || topic.Name == name));
    }

    private void SyncWithMetadata()
    {
        var mirrors = metadata.Current.Mirrors;
        if (ReferenceEquals(mirrors, _lastImage))
        {
            return;
        }

        var outdated = _registries.Where(
            pair => !pair.Value.Settings.Equals(mirrors.ByName.GetValueOrDefault(pair.Key)?.Settings)).ToList();
        foreach (var (name, open) in outdated)
        {
            _registries.Remove(name);
            open.Http.Dispose();
        }

        foreach (var mirror in mirrors.ByName.Values.Where(
            mirror => mirror.Settings.SchemasUrl is not null && !_registries.ContainsKey(mirror.Name)))
        {
            var local = schemas.Open();
            var http = SourceService.Open(mirror.Settings, mirror.Settings.SchemasUrl!);
            var copy = new RegistryMirror(local, http)
            {
                CopiesKeys = !mirror.Settings.TakesTopic($"{local.Log.Options.Topic}_keys"),
                FollowsKeys = subject => IsArriving(mirror.Name, subject),
            };
            _registries[mirror.Name] = (mirror.Settings, http, copy);
        }

        _all = [.. _registries.Values.Select(entry => entry.Mirror)];
        _lastImage = mirrors;
    }
}
