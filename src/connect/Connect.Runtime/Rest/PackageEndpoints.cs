using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Connect.Api;
using Milena.Connect.Api.Databases;
using Milena.Http;
using Milena.Security;
using Milena.Security.Auditing;

namespace Milena.Connect.Runtime.Rest;

/// <summary>Lists, installs and removes packages with plug-ins. Kafka's worker has no such paths.</summary>
internal sealed class PackageEndpoints(ConnectRequests requests, ConnectOptions options)
{
    public async Task ListAsync(HttpContext context)
    {
        if (options.FindPackages is not { } find)
        {
            throw new RejectedException(StatusCodes.Status404NotFound, "This worker has no list of packages.");
        }

        var listing = await find(ConnectRequests.ReadQueryFlag(context, "feeds"), context.RequestAborted);
        var worker = await requests.GetWorkerAsync(context);
        var list = worker.Packages?.List ?? PackageList.None;
        var localPackages = listing.Packages.Where(package => package.State != PackageState.Available);
        var feedPackages = listing.Packages.Where(package => package.State == PackageState.Available);
        var installedVersions = localPackages
            .Select(package => (package.Id, package.Version))
            .Concat(list.Packages.Select(package => (package.Id, package.Version)))
            .ToLookup(entry => entry.Id, entry => entry.Version, StringComparer.OrdinalIgnoreCase);
        var plugins = worker.Plugins.All;
        var folders = worker.Plugins.Folders;
        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartObject();
            json.WriteStartArray("packages");
            foreach (var package in localPackages)
            {
                WritePackage(json, package, () => WriteClasses(json, FindPackagePlugins(package, plugins, folders)));
            }

            foreach (var package in list.Packages)
            {
                WriteSharedPackage(json, worker, package, list);
            }

            foreach (var package in feedPackages)
            {
                var versions = installedVersions[package.Id];
                if (versions.Contains(package.Version))
                {
                    continue;
                }

                var isNewer = versions.Any()
                    && versions.Max(PluginVersions.ParseForComparison)
                        < PluginVersions.ParseForComparison(package.Version);
                WritePackage(json, package, () => json.WriteBoolean("newer", isNewer));
            }

            json.WriteEndArray();
            ConnectRequests.WriteStringArray(
                json, "problems", listing.Problems.Append(worker.Packages?.Problem).OfType<string>());
            if (options.Hub is { } hub)
            {
                json.WriteStartObject("hub");
                json.WriteBoolean("has_feeds", hub.Bundles.HasFeeds);
                var mayInstall = hub.Installers.Contains(GetUser(context))
                    && (context.Caller()?.WouldAllow(Operation.Alter, Resource.Cluster) ?? true);
                json.WriteBoolean("may_install", mayInstall);
                json.WriteEndObject();
            }

            json.WriteEndObject();
        });
    }

    public async Task InstallAsync(HttpContext context)
    {
        var user = RequireInstaller(context);
        var worker = await requests.GetWorkerAsync(context);
        var package = await worker.PackageChanges!.InstallAsync(
            context.PathValue("package")!, ReadVersionParameter(context), user);
        await ConnectRequests.RespondAsync(
            context, json => WriteSharedPackage(json, worker, package, worker.Packages!.List));
    }

    public async Task RemoveAsync(HttpContext context)
    {
        var user = RequireInstaller(context);
        var worker = await requests.GetWorkerAsync(context);
        var removed = await worker.PackageChanges!.RemoveAsync(
            context.PathValue("package")!,
            ReadVersionParameter(context),
            user,
            packages => RequireUnused(worker, packages));
        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartObject();
            json.WriteString("id", removed[0].Id);
            ConnectRequests.WriteStringArray(json, "removed", removed.Select(package => package.Version));
            json.WriteEndObject();
        });
    }

    /// <summary>
    /// Whether a connector with these settings cannot start without the plug-ins that are being removed.
    /// </summary>
    internal static bool DependsOnRemovedPlugins(
        IReadOnlyDictionary<string, string?> settings, List<Plugin> removedPlugins, List<Plugin> remainingPlugins)
    {
        foreach (var (setting, value) in settings)
        {
            if (FindVersionSetting(setting) is not { } versionSetting || value is null)
            {
                continue;
            }

            var className = value.Trim();
            var versions = settings.GetValueOrDefault(versionSetting);
            if (HasPlugin(removedPlugins, className, versions) && !HasPlugin(remainingPlugins, className, versions))
            {
                return true;
            }
        }

        var url = settings.GetValueOrDefault("connection.url")?.Trim();
        return url is not null && HasDialectFor(removedPlugins, url) && !HasDialectFor(remainingPlugins, url);
    }

    private static IEnumerable<Plugin> FindPackagePlugins(
        ConnectorPackage package, IReadOnlyList<Plugin> plugins, IReadOnlyList<PluginFolder> folders)
    {
        if (package.Folder is not null)
        {
            return folders.Where(folder => folder.Path == package.Folder).SelectMany(folder => folder.Plugins);
        }

        var builtInPlugins = plugins.Except(folders.SelectMany(folder => folder.Plugins));
        return builtInPlugins.Where(plugin => plugin.Type.Assembly.GetName().Name == package.Id);
    }

    private static bool HasDialectFor(List<Plugin> plugins, string url) => plugins.Exists(plugin =>
    {
        try
        {
            return plugin.Kind == PluginKind.Database
                && plugin.Create<DatabaseDialect>().Schemes.Any(
                    scheme => url.StartsWith($"jdbc:{scheme}:", StringComparison.OrdinalIgnoreCase));
        }
        catch (ConfigException)
        {
            // A dialect that cannot be created serves no connector, and must be removable.
            return false;
        }
    });

    private static Principal GetUser(HttpContext context) => context.Caller()?.Principal ?? Principal.Anonymous;

    /// <summary>
    /// An empty version is refused, so that a script with an unset variable does not remove all versions.
    /// </summary>
    private static string? ReadVersionParameter(HttpContext context) => context.Request.Query["version"] switch
    {
        [] => null,
        [{ Length: > 0 } version] => version,
        _ => throw ConnectRequests.BadRequest("The parameter version takes one version, such as 1.2.0."),
    };

    /// <summary>
    /// Requires the user to be in the node's list of installers. An ACL cannot grant this permission, because any user
    /// with Alter on the cluster could create that ACL.
    /// </summary>
    private Principal RequireInstaller(HttpContext context)
    {
        var hub = options.Hub ?? throw new RejectedException(
            StatusCodes.Status409Conflict,
            "This worker shares no plug-ins with its cluster: its node has no milena.connect.hub.secret.key.");
        var user = GetUser(context);
        if (hub.Installers.Contains(user))
        {
            return user;
        }

        if (context.Caller() is { Audit: { } audit } caller)
        {
            // Record the denied request in the audit log.
            audit.Add(
                new AuditEvent.Decision(
                    audit.Now, caller.Request.Method, user, caller.Host, Operation.Alter, Resource.Cluster, false)
                {
                    Path = caller.Request.Path,
                });
        }

        throw new RejectedException(
            HttpAccess.Forbidden,
            $"{user} may not install or remove plug-ins: it is not in milena.connect.hub.installers.");
    }

    /// <summary>
    /// Throws if removing the packages would leave a connector without an allowed version of a plug-in class, or
    /// without its database dialect.
    /// </summary>
    private static void RequireUnused(Worker worker, List<SharedPackage> packages)
    {
        var paths = packages.ConvertAll(worker.Packages!.Folder.PathOf);
        var removedPlugins = worker.Plugins.Folders.Where(folder => paths.Contains(folder.Path))
            .SelectMany(folder => folder.Plugins)
            .ToList();
        var remainingPlugins = worker.Plugins.All.Except(removedPlugins).ToList();
        var dependentConnectors = worker.Store.Connectors.Values.Where(
            connector => DependsOnRemovedPlugins(connector.Settings, removedPlugins, remainingPlugins))
            .Select(connector => connector.Name).ToList();
        if (dependentConnectors.Count > 0)
        {
            throw new RejectedException(
                StatusCodes.Status409Conflict,
                $"{packages[0].Id} is in use. Delete or change these connectors first: {string.Join(", ", dependentConnectors)}");
        }
    }

    /// <returns>Null for a setting that names no class.</returns>
    private static string? FindVersionSetting(string setting) => setting switch
    {
        ConnectorSettings.Class => "connector.plugin.version",
        "key.converter" or "value.converter" or "header.converter" => $"{setting}.plugin.version",
        _ when setting.Split('.') is ["transforms" or "predicates", _, .., "type"] =>
            $"{setting[..^"type".Length]}plugin.version",
        _ => null,
    };

    private static bool HasPlugin(List<Plugin> plugins, string name, string? versions)
    {
        try
        {
            return plugins.Exists(
                plugin => plugin.Names.Contains(name) && PluginVersions.Parse(versions).Allow(plugin));
        }
        catch (ConfigException)
        {
            // The version is a secret reference or is invalid, so match by name only.
            return plugins.Exists(plugin => plugin.Names.Contains(name));
        }
    }

    private static void WriteSharedPackage(Utf8JsonWriter json, Worker worker, SharedPackage shared, PackageList list)
    {
        var package = new ConnectorPackage(
            shared.Id, shared.Version, shared.Description, shared.Kinds, PackageState.Installed)
        {
            IsOfMilena = shared.IsOfMilena,
            Authors = shared.Authors,
            License = shared.License,
            ProjectUrl = shared.ProjectUrl,
        };
        WritePackage(json, package, () =>
        {
            var path = worker.Packages!.Folder.PathOf(shared);
            WriteClasses(
                json, worker.Plugins.Folders.Where(folder => folder.Path == path).SelectMany(folder => folder.Plugins));
            json.WriteString("installed_by", shared.InstalledBy);
            json.WriteNumber("installed_at", shared.InstalledAtMs);
            json.WriteStartArray("nodes");
            // A node that is still applying the last change is shown with its previous report. A node that has missed
            // two changes is assumed to be gone.
            var reports = worker.Packages.Log?.Reports.Values ?? [];
            foreach (var report in reports.Where(
                report => report.List >= list.Previous && report.Problems.ContainsKey(shared.FolderName)))
            {
                json.WriteStartObject();
                json.WriteNumber("id", report.Node);
                json.WriteString("problem", report.Problems[shared.FolderName]);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    private static void WritePackage(Utf8JsonWriter json, ConnectorPackage package, Action writeMore)
    {
        json.WriteStartObject();
        json.WriteString("id", package.Id);
        json.WriteString("version", package.Version);
        json.WriteString("description", package.Description);
        ConnectRequests.WriteStringArray(json, "types", package.Kinds);
        var state = package.State switch
        {
            PackageState.BuiltIn => "BUILT_IN",
            PackageState.Installed => "INSTALLED",
            _ => "AVAILABLE",
        };
        json.WriteString("state", state);
        json.WriteString("support", package.IsOfMilena ? "built-in" : "community");
        json.WriteString("authors", package.Authors);
        json.WriteString("license", package.License);
        json.WriteString("project_url", package.ProjectUrl);
        writeMore();
        json.WriteEndObject();
    }

    private static void WriteClasses(Utf8JsonWriter json, IEnumerable<Plugin> plugins)
    {
        json.WriteStartArray("classes");
        foreach (var plugin in plugins)
        {
            json.WriteStartObject();
            json.WriteString("class", plugin.ClassName);
            json.WriteString("type", PluginKinds.NameOf(plugin.Kind));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
