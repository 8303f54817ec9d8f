using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// The redactor of each job's current run. Plug-ins and their servers may quote settings in statuses and log lines.
/// </summary>
/// <remarks>
/// Each job has its own redactor. With a shared one, a user could guess another connector's password, put the guess
/// into a message, and see whether it is masked.
/// </remarks>
internal sealed class JobSecrets
{
    private static readonly Redactor WithoutSecrets = new();

    private readonly ConcurrentDictionary<JobId, Redactor> _redactors = [];

    public Redactor Of(JobId job) => _redactors.GetValueOrDefault(job, WithoutSecrets);

    public void Set(JobId job, Redactor redactor) => _redactors[job] = redactor;

    public void Forget(JobId job) => _redactors.TryRemove(job, out _);

    /// <summary>
    /// Creates a logger bound to the current run's secrets, because a plug-in that fails to stop may keep logging.
    /// </summary>
    public ILogger CreateRedactingLogger(JobId job, ILogger logger) => new RedactingLogger(logger, Of(job).Hide);
}
