using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class ReleaseLevelTests
{
    private readonly CapturedLogs _log = new();
    private MetadataImage _image = MetadataImage.Empty;

    private short Level => ReleaseFeatures.GetClusterLevel(_image);

    [Fact]
    public void A_new_cluster_starts_at_the_current_level_and_refuses_a_broker_of_050()
    {
        Register(1, level: 6);

        Assert.Equal(6, Level);
        Assert.Equal(ErrorCode.UnsupportedVersion, Register(2, level: 5));
        Assert.Equal(ErrorCode.None, Update(level: 6));
        Assert.Equal(ErrorCode.InvalidUpdateVersion, Update(level: 5));
    }

    [Fact]
    public void The_level_rises_with_the_last_upgraded_broker_and_the_markers_of_050_go()
    {
        Register(1, level: 5);
        Register(2, level: 5);
        _image = _image.Apply(
            new FeatureLevelRecord { Name = "milena.mirrors", FeatureLevel = 1 },
            new FeatureLevelRecord { Name = "milena.key-index", FeatureLevel = 1 },
            Images.Level(5));

        Assert.Equal(ErrorCode.None, Register(1, level: 6));
        Assert.Equal((5, ErrorCode.InvalidUpdateVersion), (Level, Update(level: 6)));
        Register(2, level: 6);

        Assert.Equal(6, Level);
        Assert.Equal(["milena.version"], _image.Features.Keys.Where(ReleaseFeatures.IsOwn));
    }

    [Fact]
    public void A_broker_of_any_release_holds_the_level_back_until_it_is_forgotten()
    {
        _image = Images.Of(Images.Broker(1), Images.Broker(2));
        Register(1, level: 6);
        Assert.Empty(ReleaseFeatures.RaiseLevelIfSupported(_image));

        _image = _image.Apply(new UnregisterBrokerRecord { BrokerId = 2 });
        _image = _image.Apply([.. ReleaseFeatures.RaiseLevelIfSupported(_image)]);

        Assert.Equal(6, Level);
    }

    [Fact]
    public void A_broker_before_050_is_refused_and_the_log_names_the_way()
    {
        Assert.Equal(ErrorCode.UnsupportedVersion, Register(1, level: 0));

        Assert.Contains("Upgrade all nodes to 0.5.0 first, or stop all nodes", Assert.Single(_log.Messages));
    }

    private ErrorCode Register(int id, short level)
    {
        var request = new BrokerRegistrationRequest { BrokerId = id, Features = Decisions.BrokerFeatures(level) };
        request.Features.RemoveAll(feature => feature.MaxSupportedVersion == 0);
        var context = Decisions.Context() with { Logger = _log };
        var decision = RegisterBrokerDecision.Decide(_image, request, context, _image.Offset + 1, clusterId: "");
        _image = _image.Apply([.. decision.Records]);
        return ((BrokerRegistrationResponse)decision.Response).ErrorCode;
    }

    private ErrorCode Update(short level)
    {
        var request = new UpdateFeaturesRequest
        {
            FeatureUpdates = [new() { Feature = "milena.version", MaxVersionLevel = level }],
        };
        var decision = UpdateFeaturesDecision.Decide(_image, request, Decisions.Context());
        return ((UpdateFeaturesResponse)decision.Response).ErrorCode;
    }
}
