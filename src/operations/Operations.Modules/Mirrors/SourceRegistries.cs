using Milena.Data.Modules;
using Milena.Metadata.Image;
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

    public void Dispose()
    {
        lock (_gate)
        {
            _registries.Values.ToList().ForEach(open => open.Http.Dispose());
        }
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
            _registries[mirror.Name] = (mirror.Settings, http, new RegistryMirror(local, http));
        }

        _all = [.. _registries.Values.Select(entry => entry.Mirror)];
        _lastImage = mirrors;
    }
}
