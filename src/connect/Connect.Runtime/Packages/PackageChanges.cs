using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Http;
using Milena.Security;

namespace Milena.Connect.Runtime;

/// <summary>Installs and removes packages for the whole cluster. The caller must authorize the user first.</summary>
/// <remarks>A change continues if the client disconnects, because a download may outlast a browser's timeout.</remarks>
internal sealed partial class PackageChanges(SharedPackages shared, ILogger logger)
{
    // These three limits keep the package list small enough for a single record.
    private const int MaxPackages = 100;

    private const int MaxDescriptionLength = 1000;
    private const int MaxTextLength = 200;

    private static readonly TimeSpan DownloadTimeout = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan NodeReportTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Installs a package version alongside any other versions. If the version is already installed, it is uploaded
    /// again, which repairs its files.
    /// </summary>
    /// <param name="version">Null for the newest.</param>
    /// <exception cref="RejectedException">
    /// The package is not found or is refused, or the cluster does not respond.
    /// </exception>
    public async Task<SharedPackage> InstallAsync(string id, string? version, Principal user)
    {
        // Wait until SharedPackages has started reading the list, because it empties the scratch folder on startup.
        await RunWithTimeoutAsync(WriteTimeout, WaitForLogAsync);
        var package = await RunWithTimeoutAsync(DownloadTimeout, cancellation =>
            shared.Folder.WithScratchAsync(scratch => CopyFromFeedAsync(id, version, user, scratch, cancellation)));
        await ChangeListAsync(packages => [.. RequireCapacity(packages, package.Id, package.Version), package]);
        Installed(logger, user, package.Id, package.Version, package.Upload.Sha256);
        return package;
    }

    /// <param name="version">Null for all.</param>
    /// <param name="check">Receives the packages that would be removed, and may throw to prevent the removal.</param>
    /// <exception cref="RejectedException">There is no such package, or the cluster does not respond.</exception>
    public async Task<IReadOnlyList<SharedPackage>> RemoveAsync(
        string id, string? version, Principal user, Action<List<SharedPackage>> check)
    {
        List<SharedPackage> removed = [];
        await ChangeListAsync(packages =>
        {
            removed = [.. packages.Where(package => package.Matches(id, version))];
            if (removed.Count == 0)
            {
                var name = $"{id} {version}".TrimEnd();
                throw new RejectedException(StatusCodes.Status404NotFound, $"{name} is not installed for the cluster.");
            }

            check(removed);
            return [.. packages.Except(removed)];
        });
        removed.ForEach(package => Removed(logger, user, package.Id, package.Version));
        return removed;
    }

    /// <summary>Throws if the list has no room for the given package version.</summary>
    /// <returns>The list without that package version.</returns>
    private static List<SharedPackage> RequireCapacity(IReadOnlyList<SharedPackage> packages, string id, string version)
    {
        var otherPackages = packages.Where(package => !package.Matches(id, version)).ToList();
        if (otherPackages.Count >= MaxPackages)
        {
            throw new RejectedException(
                StatusCodes.Status409Conflict, $"A cluster has at most {MaxPackages} packages. Remove one first.");
        }

        return otherPackages;
    }

    private static string? TruncateText(string? text, int length) =>
        text?.Length > length ? $"{text[..length]}…" : text;

    /// <summary>Downloads a package's bundle, checks it by unpacking it, and uploads it to the cluster.</summary>
    private async Task<SharedPackage> CopyFromFeedAsync(
        string id, string? version, Principal user, string scratch, CancellationToken cancellation)
    {
        var bundle = Path.Combine(scratch, "bundle");
        await shared.Options.Bundles.DownloadAsync(id, version, bundle, cancellation);
        var package = await shared.Options.Bundles.UnpackAsync(bundle, Path.Combine(scratch, "unpacked"), cancellation);
        RequireCapacity(shared.List.Packages, package.Id, package.Version);

        var projectUrl = package.ProjectUrl is { Length: <= MaxTextLength } ? package.ProjectUrl : null;
        var installedAtMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        var upload = await shared.Files.UploadAsync(bundle, cancellation);
        return new SharedPackage(
            package.Id,
            package.Version,
            TruncateText(package.Description, MaxDescriptionLength)!,
            package.Kinds,
            package.IsOfMilena,
            TruncateText(package.Authors, MaxTextLength),
            TruncateText(package.License, MaxTextLength),
            projectUrl,
            user.ToString(),
            installedAtMs,
            upload);
    }

    private async Task ChangeListAsync(Func<IReadOnlyList<SharedPackage>, IReadOnlyList<SharedPackage>> change)
    {
        var (log, before, after) = await RunWithTimeoutAsync(WriteTimeout, async cancellation =>
        {
            // Optimistic concurrency: the new list is valid only if it lands at the expected offset. Otherwise, retry.
            while (true)
            {
                var log = await WaitForLogAsync(cancellation);
                var offset = await log.CatchUpAsync(pastOpenTransactions: true, cancellation);
                var before = shared.GetEffectiveList(log);
                var after = new PackageList(offset, before.Offset, change(before.Packages));
                if (await log.TryWriteAsync(after, cancellation))
                {
                    return (log, before, after);
                }
            }
        });

        // Wait for the nodes, so that the user's next request finds the change on any of them. A node that is down
        // never reports, hence the timeout.
        var startedAt = TimeProvider.System.GetTimestamp();
        while (TimeProvider.System.GetElapsedTime(startedAt) < NodeReportTimeout
            && !shared.Stopping.IsCancellationRequested
            && !HaveNodesApplied(log, before, after))
        {
            await Task.Delay(CheckInterval, CancellationToken.None);
        }

        foreach (var removedPackage in before.Packages.Except(after.Packages))
        {
            try
            {
                await shared.Files.DeleteAsync(removedPackage.Upload, shared.Stopping);
            }
            catch (Exception e) when (e is ClientException or OperationCanceledException)
            {
                NotFreed(logger, removedPackage.Id, removedPackage.Version, HubOptions.FilesTopic, e.Message);
            }
        }
    }

    /// <summary>Whether this node and all nodes that had the previous list have reported the new one.</summary>
    private bool HaveNodesApplied(PackageLog log, PackageList before, PackageList after)
    {
        if (!log.Reports.TryGetValue(shared.Options.Node, out var ownReport) || ownReport.List < after.Offset)
        {
            return false;
        }

        return !log.Reports.Values.Any(report => report.List >= before.Offset && report.List < after.Offset);
    }

    private async Task<PackageLog> WaitForLogAsync(CancellationToken cancellation)
    {
        while (true)
        {
            if (shared.Log is { Ended.IsCompleted: false } log)
            {
                return log;
            }

            await shared.CreateTopicIfMissingAsync(cancellation);
            await Task.Delay(CheckInterval, cancellation);
        }
    }

    private async Task<T> RunWithTimeoutAsync<T>(TimeSpan limit, Func<CancellationToken, Task<T>> work)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(shared.Stopping);
        timeout.CancelAfter(limit);
        try
        {
            return await work(timeout.Token);
        }
        catch (Exception e)
            when (e is ClientException or OperationCanceledException or IOException or UnauthorizedAccessException)
        {
            var reason = e switch
            {
                OperationCanceledException when shared.Stopping.IsCancellationRequested => "The node stops.",
                OperationCanceledException =>
                    shared.Problem ?? $"It has taken more than {limit.TotalMinutes:0} minutes.",
                _ => e.Message,
            };
            throw new RejectedException(
                StatusCodes.Status503ServiceUnavailable, $"The change is not confirmed. {reason}", e);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "{User} has installed the package {Id} {Version} for the cluster; SHA-256 {Hash}")]
    private static partial void Installed(ILogger log, Principal user, string id, string version, string hash);

    [LoggerMessage(
        Level = LogLevel.Information, Message = "{User} has removed the package {Id} {Version} from the cluster")]
    private static partial void Removed(ILogger log, Principal user, string id, string version);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The files of {Id} {Version} stay in the topic {Topic}: {Reason}")]
    private static partial void NotFreed(ILogger log, string id, string version, string topic, string reason);
}
