using Microsoft.Extensions.Logging;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Metadata.Releases;

/// <summary>
/// Raises the cluster's level for what a node keeps outside the metadata, where the controller cannot see it.
/// Thread-safe.
/// </summary>
/// <remarks>A requirement waits until all brokers support it, and ends once the cluster has its level.</remarks>
public sealed partial class ReleaseRequirements
{
    private const sbyte Upgrade = 1;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private readonly MetadataStore _metadata;
    private readonly ControllerClient _controller;
    private readonly ILogger _logger;
    private readonly Lock _gate = new();
    private readonly Dictionary<short, string> _useByLevel = [];
    private bool _isRequesting;

    public ReleaseRequirements(MetadataStore metadata, ControllerClient controller, ILogger logger)
    {
        _metadata = metadata;
        _controller = controller;
        _logger = logger;
        metadata.Observe(_ => RequestDueLevel());
    }

    /// <param name="level">One of <see cref="ReleaseLevels"/>.</param>
    /// <param name="use">What needs it, for the log.</param>
    public void Require(short level, string use)
    {
        lock (_gate)
        {
            _useByLevel.TryAdd(level, use);
        }

        RequestDueLevel();
    }

    private void RequestDueLevel()
    {
        lock (_gate)
        {
            if (_isRequesting || _useByLevel.Count == 0)
            {
                return;
            }

            var image = _metadata.Current;
            foreach (var reached in _useByLevel.Keys.Where(level => level <= ReleaseFeatures.GetClusterLevel(image)))
            {
                _useByLevel.Remove(reached);
            }

            var maxLevel = ReleaseFeatures.GetLowestBrokerLevel(image);
            var dueLevel = _useByLevel.Keys.Where(level => level <= maxLevel).DefaultIfEmpty(ReleaseLevels.Any).Max();
            if (dueLevel != ReleaseLevels.Any)
            {
                _isRequesting = true;
                var use = _useByLevel[dueLevel];
                _ = SupervisedLoop.Ends(error => NotRaised(_logger, dueLevel, use, error.Message))
                    .Start(() => RequestLevelAsync(dueLevel, use, image.Offset), CancellationToken.None);
            }
        }
    }

    /// <summary>A failed request is repeated at the next change of the metadata, which an election brings.</summary>
    private async Task RequestLevelAsync(short level, string use, long offset)
    {
        var request = new UpdateFeaturesRequest
        {
            FeatureUpdates =
                [new() { Feature = ReleaseLevels.Feature, MaxVersionLevel = level, UpgradeType = Upgrade }],
        };
        try
        {
            var response = await _controller.RequestAsync<UpdateFeaturesResponse>(request, RequestTimeout);
            if (response.ErrorCode == ErrorCode.None)
            {
                Raised(_logger, level, use);
            }
            else
            {
                NotRaised(_logger, level, use, response.ErrorMessage);
            }
        }
        catch (Exception e) when (ControllerClient.IsNoResponse(e))
        {
            NotRaised(_logger, level, use, e.Message);
        }
        finally
        {
            lock (_gate)
            {
                _isRequesting = false;
            }
        }

        if (_metadata.Current.Offset != offset)
        {
            RequestDueLevel();
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "milena.version has risen to {Release} for {Use}: brokers of earlier releases can no longer join")]
    private static partial void Raised(ILogger log, short release, string use);

    [LoggerMessage(
        Level = LogLevel.Information, Message = "milena.version is not yet raised to {Release} for {Use}: {Reason}")]
    private static partial void NotRaised(ILogger log, short release, string use, string? reason);
}
