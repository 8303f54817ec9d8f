using Milena.Operations.Tests.Mirrors.Failover.Sites;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>A member of a consumer or share group. It may move to the target cluster before the cutover.</summary>
internal abstract class GroupApplication(string name, Deployment deployment) : RecordProcessor(name, deployment)
{
    private bool _hasMoved;

    protected Site Site => _hasMoved ? Deployment.Target! : Deployment.Active;

    public void MoveToTarget() => _hasMoved = true;

    public override Task StartAtTargetAsync(bool isForced)
    {
        _hasMoved = false;
        return base.StartAtTargetAsync(isForced);
    }

    protected static int IdOf(byte[]? value) => (int)StoredRecord.ParseValue(value)["id"]!;
}
