using System.Collections.Frozen;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;
using Milena.Connect.Api.Databases;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>The plug-ins of a worker: those built into its program, and those in its folders. Thread-safe.</summary>
/// <remarks>
/// The folders are scanned again on look-up, so that a worker finds a new plug-in without a restart. A running
/// connector or task keeps its version until it is restarted.
/// </remarks>
public sealed partial class PluginCatalog
{
    private static readonly TimeSpan ScanInterval = TimeSpan.FromSeconds(1);

    private readonly List<Plugin> _builtIn;
    private readonly IReadOnlyList<string> _paths;
    private readonly ILogger _logger;
    private readonly Lock _scanLock = new();
    private readonly Dictionary<string, (string Fingerprint, PluginFolder Folder)> _loadedFolders = [];
    private long _lastScanTimestamp;
    private volatile Content _snapshot;

    /// <param name="assemblies">Assemblies with plug-ins, in addition to the built-in ones.</param>
    public PluginCatalog(params IReadOnlyList<Assembly> assemblies)
        : this(assemblies, [])
    {
    }

    /// <param name="paths">
    /// Folders with plug-ins, or parents of such folders (<c>plugin.path</c>). They need not exist yet.
    /// </param>
    public PluginCatalog(IReadOnlyList<Assembly> assemblies, IReadOnlyList<string> paths, ILogger? logger = null)
    {
        _paths = paths;
        _logger = logger ?? NullLogger.Instance;
        var types = assemblies.Prepend(typeof(PluginCatalog).Assembly)
            .SelectMany(assembly => assembly.GetExportedTypes());
        var plugins = types.Select(Plugin.Of).OfType<Plugin>();
        _builtIn = [.. plugins.Select(plugin => WithDatabases(plugin) with { IsBuiltIn = true })];
        _snapshot = new Content(_builtIn, []);
        ScanFolders(force: true);
    }

    public IReadOnlyList<Plugin> All => ScanFolders(force: true).Plugins;

    /// <summary>The plug-in folders, including those that cannot be used.</summary>
    public IReadOnlyList<PluginFolder> Folders => ScanFolders(force: true).Folders;

    /// <param name="version">
    /// A version or range in the syntax of <c>connector.plugin.version</c>, or null for the newest.
    /// </param>
    /// <returns>The newest version that is allowed; null for none.</returns>
    /// <exception cref="ConfigException">The version cannot be read.</exception>
    public Plugin? Find(PluginKind kind, string name, string? version = null) => Find([kind], name, version);

    /// <summary>Finds a source or sink connector.</summary>
    /// <inheritdoc cref="Find"/>
    public Plugin? FindConnector(string name, string? version = null) =>
        Find([PluginKind.Source, PluginKind.Sink], name, version);

    /// <exception cref="ConfigException">
    /// The plug-in cannot be used, or does not exist. In that case the message lists the available ones.
    /// </exception>
    public T Create<T>(PluginKind kind, string name, string? version = null)
        where T : class
    {
        if (Find(kind, name, version) is not { } plugin)
        {
            throw CreateNotFoundError(
                name, version, [kind], $"No {PluginKinds.NameOf(kind)} named {name} is installed.");
        }

        return plugin.Create<T>();
    }

    /// <summary>Like <see cref="Create"/>, with an error that names the setting.</summary>
    internal T CreateForSetting<T>(string setting, PluginKind kind, string name, string? version)
        where T : class
    {
        if (Find(kind, name, version) is not { } plugin)
        {
            throw new ConfigException(
                setting, name, CreateNotFoundError(name, version, [kind], $"Class {name} could not be found.").Message);
        }

        return plugin.Create<T>();
    }

    /// <summary>
    /// Creates the error for a plug-in that was not found: there is no such class, or not in this version.
    /// </summary>
    /// <param name="noClass">
    /// The start of the message for an unknown class. A spelling suggestion and the available names are appended.
    /// </param>
    internal ConfigException CreateNotFoundError(
        string name, string? version, IReadOnlyList<PluginKind> kinds, string noClass)
    {
        var candidates = All.Where(plugin => kinds.Contains(plugin.Kind)).ToList();
        var otherVersions = candidates
            .Where(plugin => plugin.Names.Contains(name.Trim()))
            .Select(plugin => plugin.Version)
            .Distinct()
            .OrderBy(PluginVersions.ParseForComparison)
            .ToList();
        if (otherVersions.Count > 0)
        {
            return new ConfigException(
                $"The plug-in {name} is not there in a version that fits {version}. There is: {string.Join(", ", otherVersions)}");
        }

        var suggestion = Spelling.Suggest(name, candidates.SelectMany(plugin => plugin.Names));
        var classNames = candidates.Select(plugin => plugin.ClassName).Distinct().Order(StringComparer.Ordinal);
        var unusable = string.Concat(Folders
            .Where(folder => folder.Problem is not null)
            .Select(folder => $" The plug-in in {Path.GetFileName(folder.Path)} cannot be loaded: {folder.Problem}."));
        return new ConfigException($"{noClass}{suggestion}{unusable} Available are: {string.Join(", ", classNames)}");
    }

    /// <summary>Scans the folders again after a miss, so that a plug-in that was just installed is found.</summary>
    private Plugin? Find(PluginKind[] kinds, string name, string? version)
    {
        var versions = PluginVersions.Parse(version);
        var match = FindIn(ScanFolders(force: false));
        if (match is null && _paths.Count > 0)
        {
            match = FindIn(ScanFolders(force: true));
        }

        return match;

        Plugin? FindIn(Content content) =>
            kinds.Select(kind => content.Find(kind, name.Trim(), versions))
                .FirstOrDefault(plugin => plugin is not null);
    }

    private Plugin WithDatabases(Plugin plugin) => plugin with { Databases = CreateDatabases() };

    /// <exception cref="ConfigException">
    /// A dialect cannot be created. The exception is thrown at the end of the enumeration, so that the other dialects
    /// can still be used.
    /// </exception>
    private IEnumerable<DatabaseDialect> CreateDatabases()
    {
        ConfigException? failure = null;
        foreach (var versions in All.Where(plugin => plugin.Kind == PluginKind.Database)
            .GroupBy(plugin => plugin.ClassName))
        {
            DatabaseDialect dialect;
            try
            {
                dialect = versions.MaxBy(PluginVersions.RankOf)!.Create<DatabaseDialect>();
            }
            catch (ConfigException e)
            {
                failure ??= e;
                continue;
            }

            yield return dialect;
        }

        if (failure is not null)
        {
            throw failure;
        }
    }

    /// <param name="force">False if a scan from the last second is good enough.</param>
    private Content ScanFolders(bool force)
    {
        var canReuseScan = !force
            && TimeProvider.System.GetElapsedTime(Volatile.Read(ref _lastScanTimestamp)) < ScanInterval;
        if (_paths.Count == 0 || canReuseScan)
        {
            return _snapshot;
        }

        lock (_scanLock)
        {
            var fingerprints = ReadFingerprints();
            var isChanged = false;
            foreach (var removedPath in _loadedFolders.Keys.Where(path => !fingerprints.ContainsKey(path)).ToList())
            {
                _loadedFolders.Remove(removedPath);
                isChanged = true;
            }

            foreach (var (path, fingerprint) in fingerprints)
            {
                if (_loadedFolders.TryGetValue(path, out var previous) && previous.Fingerprint == fingerprint)
                {
                    continue;
                }

                var folder = PluginFolder.Load(path);

                // The folder must hold the same Plugin instances as All, because callers compare them.
                _loadedFolders[path] = (fingerprint,
                    folder with { Plugins = [.. folder.Plugins.Select(WithDatabases)] });
                isChanged = true;
                LogLoadResult(folder);
            }

            if (isChanged)
            {
                List<PluginFolder> folders =
                [
                    .. _loadedFolders.OrderBy(pair => pair.Key, StringComparer.Ordinal)
                        .Select(pair => pair.Value.Folder),
                ];
                _snapshot = new Content([.. _builtIn, .. folders.SelectMany(folder => folder.Plugins)], folders);
            }

            Volatile.Write(ref _lastScanTimestamp, TimeProvider.System.GetTimestamp());
            return _snapshot;
        }
    }

    private Dictionary<string, string> ReadFingerprints()
    {
        var fingerprints = new Dictionary<string, string>();
        foreach (var path in _paths)
        {
            try
            {
                foreach (var folder in PluginFolder.FindFolders(path))
                {
                    fingerprints[folder] = PluginFolder.ComputeFingerprint(folder);
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The folder was removed during the scan, or this user may not read it.
                NotRead(_logger, path, e.Message);
            }
        }

        return fingerprints;
    }

    private void LogLoadResult(PluginFolder folder)
    {
        if (folder.Problem is { } problem)
        {
            NotLoaded(_logger, folder.Path, problem);
        }

        if (folder.Plugins.Count > 0)
        {
            Loaded(
                _logger,
                folder.Path,
                string.Join(", ", folder.Plugins.Select(plugin => $"{plugin.ClassName} {plugin.Version}")));
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "Plug-ins from {Folder}: {Plugins}")]
    private static partial void Loaded(ILogger log, string folder, string plugins);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The plug-in in {Folder} cannot be loaded: {Reason}")]
    private static partial void NotLoaded(ILogger log, string folder, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The folder of plug-ins {Folder} cannot be read: {Reason}")]
    private static partial void NotRead(ILogger log, string folder, string reason);

    /// <summary>An immutable snapshot of the catalog.</summary>
    private sealed class Content(List<Plugin> plugins, List<PluginFolder> folders)
    {
        private readonly FrozenDictionary<(PluginKind Kind, string Name), List<Plugin>> _byName = plugins
            .SelectMany(plugin => plugin.Names.Select(name => (Key: (plugin.Kind, name), Plugin: plugin)))
            .GroupBy(entry => entry.Key)
            .ToFrozenDictionary(group => group.Key, group => group.Select(entry => entry.Plugin).ToList());

        public List<Plugin> Plugins => plugins;

        public List<PluginFolder> Folders => folders;

        /// <summary>If several classes share a short name, the first one wins. Built-in classes come first.</summary>
        public Plugin? Find(PluginKind kind, string name, PluginVersions versions)
        {
            if (!_byName.TryGetValue((kind, name), out var candidates))
            {
                return null;
            }

            var className = candidates[0].ClassName;
            return candidates
                .Where(plugin => plugin.ClassName == className && versions.Allow(plugin))
                .MaxBy(PluginVersions.RankOf);
        }
    }
}
