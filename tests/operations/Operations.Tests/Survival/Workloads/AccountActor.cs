using Akka.Actor;
using Akka.Persistence;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>Recovers a customer's balance, adds some orders, and stops. It keeps only its latest snapshot.</summary>
internal sealed class AccountActor : ReceivePersistentActor
{
    private readonly Queue<Order> _orders;
    private readonly TaskCompletionSource<long> _result;
    private long _balance;

    public AccountActor(string customer, Order[] orders, TaskCompletionSource<long> result)
    {
        PersistenceId = customer;
        _orders = new Queue<Order>(orders);
        _result = result;
        Recover<Charged>(charged => _balance += charged.Amount);
        Recover<SnapshotOffer>(offer => _balance = ((Balance)offer.Snapshot).Amount);
        Recover<RecoveryCompleted>(_ => TakeNextOrder());
        Command<Order>(order => Persist(new Charged(order.Id, order.Amount), ApplyCharge));
        Command<SaveSnapshotSuccess>(saved => DeleteSnapshots(new(saved.Metadata.SequenceNr - 1)));
        Command<DeleteSnapshotsSuccess>(_ => TakeNextOrder());
        Command<SaveSnapshotFailure>(failure => result.SetException(failure.Cause));
        Command<DeleteSnapshotsFailure>(failure => result.SetException(failure.Cause));
    }

    public override string PersistenceId { get; }

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => _result.SetException(reason);

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
        _result.SetException(cause);

    private void ApplyCharge(Charged charged)
    {
        _balance += charged.Amount;
        if (LastSequenceNr % 2 == 1)
        {
            SaveSnapshot(new Balance(_balance));
        }
        else
        {
            TakeNextOrder();
        }
    }

    private void TakeNextOrder()
    {
        if (_orders.TryDequeue(out var order))
        {
            Self.Tell(order);
            return;
        }

        _result.SetResult(_balance);
        Context.Stop(Self);
    }

    public sealed record Charged(int Id, long Amount);

    public sealed record Balance(long Amount);
}
