using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// The redactor of each job's current run. Plug-ins and their servers may quote settings in statuses and log lines.
/// </summary>
/// <remarks>
/// A shared redactor would mask another connector's password wherever a message happens to contain it, and so reveal
/// it.
/// </remarks>
internal sealed class JobSecrets
{
    private static readonly Redactor WithoutSecrets = new();

    private readonly ConcurrentDictionary<JobId, Redactor> _redactors = [];

    public Redactor Of(JobId job) => _redactors.GetValueOrDefault(job, WithoutSecrets);

    public void Set(JobId job, Redactor redactor) => _redactors[job] = redactor;

    public void Forget(JobId job) => _redactors.TryRemove(job, out _);

    /// <summary>
    /// A logger for one run. It keeps that run's secrets, because a plug-in that does not end may log later.
    /// </summary>
    public ILogger CreateRedactingLogger(JobId job, ILogger logger) => new RedactingLogger(logger, Of(job).Hide);
}
